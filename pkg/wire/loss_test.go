package wire

import (
	"testing"

	"are-we-alive/pkg/awa"
)

func TestHeaderLoss(t *testing.T) {
	samples := awa.Samples{}.Add(true).Add(false)
	for text, want := range map[string]awa.LossReport{
		"":         {},
		"2:2":      {Samples: samples},
		"2:2 link": {Samples: samples, OwnLink: true},
		"0 link":   {OwnLink: true},
	} {
		if got := lossText(want); got != text {
			t.Errorf("%v is written as %q, want %q", want, got, text)
		}
		if got := lossOf(text); got != want {
			t.Errorf("%q is read as %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"many", "999", "2:2 of a later version"} {
		if got := lossOf(text); got != (awa.LossReport{}) {
			t.Errorf("%q is read as %v, want it ignored", text, got)
		}
	}
}
