package awa

import (
	"encoding/json"
	"testing"
)

// The expected values come from an independent program, written from the documentation of Digest.Next.
func TestDigest(t *testing.T) {
	d := FirstDigest("c1")
	for i, want := range []string{"b17675556f82af0d721eb9687acb6c9b", "b8b3cf3a98cdd4d1aa4dda387fde9f97",
		"22ef384b922566531c8eb7d955be733b"} {
		if d.String() != want {
			t.Errorf("the digest of state %d is %s, want %s", i, d, want)
		}
		c := Change{ID: 1, Action: Create, Data: `{"id":1,"name":"n1"}`, Key: "k1", Index: 7, Term: 2, Asked: "x"}
		if i == 1 {
			c = Change{ID: 2, Action: Delete, Data: `{"id":1}`}
		}
		d = d.Next(c)
	}
}

func TestParseDigest(t *testing.T) {
	d := FirstDigest("c1")
	b, err := json.Marshal(struct{ D, Zero Digest }{D: d})
	if want := `{"D":"` + d.String() + `","Zero":""}`; err != nil || string(b) != want {
		t.Errorf("it is written as %s, %v; want %s", b, err, want)
	}
	var back struct{ D, Zero Digest }
	if err := json.Unmarshal(b, &back); err != nil || back.D != d || back.Zero != (Digest{}) {
		t.Errorf("it is read as %+v, %v", back, err)
	}
	for _, text := range []string{"b1", d.String()[1:], d.String() + "0", d.String() + "00", "g" + d.String()[1:], " "} {
		if d, err := ParseDigest(text); err == nil || d != (Digest{}) {
			t.Errorf("%q is read as %s", text, d)
		}
	}
}
