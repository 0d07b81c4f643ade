package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// An ephemeral node goes when most of the agents asked have missed it for so long, and at most a tenth of the
// list at a time.
func TestExpired(t *testing.T) {
	away := map[string]Seen{testlist.UID(2): {For: time.Hour}}
	for name, test := range map[string]struct {
		set    string // of n1, besides that it goes after an hour
		seen   map[string]Seen
		others []time.Duration
		gone   bool
	}{
		"nobody else answers":    {"", away, nil, true},
		"another one agrees":     {"", away, []time.Duration{time.Hour}, true},
		"one has missed it less": {"", away, []time.Duration{time.Minute}, false},
		"one of two has":         {"", away, []time.Duration{time.Minute, time.Hour}, true},
		"both have":              {"", away, []time.Duration{time.Minute, time.Minute}, false},
		"somebody sees it":       {"", away, []time.Duration{time.Hour, alive}, false},
		"not for long enough":    {"", map[string]Seen{testlist.UID(2): {For: time.Hour - 1}}, nil, false},
		"it is online":           {"", map[string]Seen{testlist.UID(2): {Online: true, For: time.Hour}}, nil, false},
		"nobody has looked":      {"", nil, nil, false},
		"in maintenance":         {`,"maintenance":"2100-01-01T00:00:00Z"`, away, nil, false},
		"it is not ephemeral":    {`,"ephemeral":""`, away, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&network{gone: test.others}).replica(t, listOf(t, 4))
			r.cfg.Seen = seenAs(test.seen)
			set := `"ephemeral":"1h"` + test.set
			if strings.Contains(test.set, "ephemeral") {
				set = test.set[1:]
			}
			r.change(t, fmt.Sprintf(`{"id":2,"name":"n1","host":"10.0.0.1","port":2,"uid":%q,%s}`, testlist.UID(2), set))
			if got := r.expiredNodes(t.Context()); (len(got) == 1 && got[0].ID == 2) != test.gone || len(got) > 1 {
				t.Errorf("%v go", got)
			}
		})
	}
}

// change updates a node on the list of a replica.
func (r *Replica) change(t *testing.T, data string) {
	t.Helper()
	testaid.NoError(t, r.list.Apply([]awa.Change{{ID: r.list.State() + 1, Action: awa.Update, Data: data}}))
}

// A fault of the network must not empty the list.
func TestExpired_FewAtATime(t *testing.T) {
	for nodes, most := range map[int]int{4: 1, 20: 2} {
		seen := map[string]Seen{}
		r := new(network).replica(t, listOf(t, nodes))
		r.cfg.Seen = seenAs(seen)
		for i := 1; i <= 3; i++ {
			seen[testlist.UID(i)] = Seen{For: 2 * time.Hour}
			r.change(t, fmt.Sprintf(`{"id":%d,"name":"n%d","host":"h","port":1,"uid":%q,"ephemeral":"1h"}`, i, i-1, testlist.UID(i)))
		}
		if got := r.expiredNodes(t.Context()); len(got) != most {
			t.Errorf("of %d nodes %d go", nodes, len(got))
		}
	}
}
