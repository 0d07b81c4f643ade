package wire

import (
	stdjson "encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// All times are sent in UTC, whatever the agent's time zone is.
func TestNewStatusBody_zone(t *testing.T) {
	at := time.Date(2027, 3, 28, 3, 0, 10, 0, time.FixedZone("CEST", 7200))
	b, err := json.Marshal(NewStatusBody(awa.ClusterStatus{SweptAt: at, Nodes: []awa.NodeStatus{{Since: at,
		Goodbye: &awa.Goodbye{At: at}}}}))
	testaid.NoError(t, err)
	if strings.Count(string(b), `"2027-03-28T01:00:10Z"`) != 3 {
		t.Errorf("not all three times are in UTC: %s", b)
	}
}

func TestOpinion_carriesWitness(t *testing.T) {
	for _, want := range []awa.Opinion{
		{ID: 1, Verdict: awa.Offline, Witness: "web1", WitnessIsOnly: true},
		{ID: 1, Verdict: awa.Offline, Witness: "web1", WitnessIsAway: true},
	} {
		raw, err := json.Marshal(ProbeAnswer{Nodes: []Opinion{NewOpinion(want)}})
		testaid.NoError(t, err)
		var answer ProbeAnswer
		testaid.NoError(t, json.Unmarshal(raw, &answer))
		if got := answer.Opinions()[0]; got != want {
			t.Errorf("%s is read as %+v, want %+v", raw, got, want)
		}
	}
}

// The fast JSON library compiles its own code for embedded structs, and must leave out the same keys as the standard one.
func TestNodeStatus_embedsItsVitals(t *testing.T) {
	for _, vitals := range []awa.Vitals{
		{},
		{Checks: []awa.CheckResult{{Name: "raid", State: awa.CheckOK}}},
		{Crash: &awa.Crash{At: 1, Back: 2}},
		{Loss: &awa.Loss{Percent: 5}, BrokenPaths: []awa.BrokenPath{{Peer: "db1", Since: 1}}},
		{Disks: map[awa.HealthCode]string{awa.FileSystemFull: "/tmp has no space left"}},
		{Volumes: map[awa.HealthCode]awa.VolumeFaults{awa.FileSystemFull: {{Point: "/tmp", Kind: awa.VolumeNoSpace}}}},
	} {
		n := awa.NodeStatus{Node: awa.Node{Port: 1}, Vitals: vitals, Self: &awa.Self{Vitals: vitals}}
		for _, shape := range []any{NewNodeStatus(n), NewBriefNodeStatus(n)} {
			got, err := json.Marshal(shape)
			testaid.NoError(t, err)
			want, err := stdjson.Marshal(shape)
			testaid.NoError(t, err)
			var back NodeStatus
			testaid.NoError(t, json.Unmarshal(got, &back))
			if string(got) != string(want) || !reflect.DeepEqual(back.Vitals, vitals) {
				t.Errorf("got %s, which reads as %+v; want %s", got, back.Vitals, want)
			}
		}
	}
}
