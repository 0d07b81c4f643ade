package wire

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	goccy "github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// FuzzChange checks that a change from GET /sync survives encoding and decoding.
func FuzzChange(f *testing.F) {
	f.Add([]byte(`[13,"CREATE","{\"id\":1}"]`))
	f.Add([]byte(`[13,"CREATE","{\"id\":1}",7,2,"key"]`))
	f.Add([]byte(`[13,"CREATE","{\"id\":1}",7,2,"key",{"more":[1]}]`))
	f.Add([]byte(`[18446744073709551615,"DELETE","\u0000\ud800<&>"]`))
	f.Add([]byte(`[1,"CREATE"]`))
	f.Add([]byte(`["1",2,3]`))
	f.Add([]byte(`[null,null,null,null,null,null]`))
	f.Add([]byte(`{}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var c, again Change
		if err := json.Unmarshal(raw, &c); err != nil {
			if !reflect.DeepEqual(c, Change{}) && !json.Valid(raw) {
				t.Errorf("%q is refused (%v), and read as %+v", raw, err, c)
			}
			return
		}
		b, err := Encode([]Change{c})
		testaid.NoError(t, err)
		all := []Change{}
		if err := json.Unmarshal(b, &all); err != nil || len(all) != 1 {
			t.Fatalf("Unmarshal(%s) = %d changes, %v; want one", b, len(all), err)
		}
		again = all[0]
		if again != c {
			t.Errorf("%+v became %+v", awa.Change(c), awa.Change(again))
		}
	})
}

// FuzzAnswers decodes answers of GET /v1/status, GET /v1/view and POST /v1/probe as the client does. Encoding and
// decoding the result again must not change it.
func FuzzAnswers(f *testing.F) {
	at := time.Date(2026, 11, 23, 18, 0, 0, 1, time.UTC)
	status, err := Encode(NewStatusBody(awa.ClusterStatus{
		Cluster: "c", History: awa.History{Epoch: 1,
			ID: "ab"}, Agent: "n1", State: 3, Leader: "n1", Voters: []string{"n1"}, SweptAt: at, Took: 1001 * time.Microsecond,
		Nodes: []awa.NodeStatus{
			{Node: awa.Node{ID: 1, Name: "n1", Host: "::1", Port: 1, Labels: map[string]string{"a": "b"}}, Verdict: awa.Online,
				RTT: 1001 * time.Microsecond, Since: at,
				Self: &awa.Self{Name: "n1", Voters: &awa.VoterSet{UIDs: []string{"u"}}}, Behind: 2, Skew: -time.Second,
				SkewError: time.Millisecond},
			{Node: awa.Node{ID: 2, Name: "n2"}, Verdict: awa.Unreachable, Stage: awa.StageConnect, Error: "refused", Asked: 2,
				SeenBy: []string{"n3"}},
		},
	}))
	testaid.NoError(f, err)
	f.Add(status)
	f.Add([]byte(`{"id":2,"verdict":"offline","stage":"reply","error":"x","rtt_ms":4.099}`))
	f.Add([]byte(`{"nodes":[{"id":1,"rtt_ms":1e300,"skew_ms":-1e300,"since":"9999-12-31T23:59:59+23:59","port":"1",` +
		`"status":null}],"took_ms":1e-300,"voters":null}`))
	f.Add([]byte(`{"nodes":[null],"swept_at":null,"history":""}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		checkRoundTrip(t, raw, func(b StatusBody) StatusBody {
			// Agents never send a node without a port, and the decoder rejects port 0.
			b.Nodes = slices.DeleteFunc(b.Nodes, func(n NodeStatus) bool { return n.Port == 0 })
			return NewStatusBody(b.Status())
		})
		checkRoundTrip(t, raw, func(o Opinion) Opinion { return NewOpinion(ProbeAnswer{[]Opinion{o}}.Opinions()[0]) })
	})
}

// checkRoundTrip decodes raw, converts it and encodes it. A second round must produce the same bytes.
func checkRoundTrip[T any](t *testing.T, raw []byte, convert func(T) T) {
	t.Helper()
	var first, second T
	if goccy.Unmarshal(raw, &first) != nil {
		return
	}
	once, err := Encode(convert(first))
	if err != nil {
		t.Fatalf("%q was read as %+v, which can't be written: %v", raw, first, err)
	}
	if err := goccy.Unmarshal(once, &second); err != nil {
		t.Fatalf("%q became %s: %v", raw, once, err)
	}
	if twice, err := Encode(convert(second)); err != nil || !bytes.Equal(once, twice) {
		t.Errorf("%q became %s, and that %s (%v)", raw, once, twice, err)
	}
}
