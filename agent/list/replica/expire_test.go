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

// An ephemeral node is removed when most of the agents asked have seen it offline for its expiry time.
func TestExpired(t *testing.T) {
	away := map[string]Seen{testlist.UID(2): {For: time.Hour}}
	for name, test := range map[string]struct {
		fields string // more JSON fields for n1, which expires after an hour
		seen   map[string]Seen
		others []time.Duration
		gone   bool
	}{
		"nobody else answers":   {"", away, nil, true},
		"another one agrees":    {"", away, []time.Duration{time.Hour}, true},
		"another one disagrees": {"", away, []time.Duration{time.Minute}, false},
		"one of two agrees":     {"", away, []time.Duration{time.Minute, time.Hour}, true},
		"both disagree":         {"", away, []time.Duration{time.Minute, time.Minute}, false},
		"somebody sees it":      {"", away, []time.Duration{time.Hour, holderAlive}, false},
		"not for long enough":   {"", map[string]Seen{testlist.UID(2): {For: time.Hour - 1}}, nil, false},
		"it is online":          {"", map[string]Seen{testlist.UID(2): {Online: true, For: time.Hour}}, nil, false},
		"not checked yet":       {"", nil, nil, false},
		"under maintenance":     {`,"maintenance":"2100-01-01T00:00:00Z"`, away, nil, false},
		"it is not ephemeral":   {`,"ephemeral":""`, away, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := (&network{silentFor: test.others}).newReplica(t, newList(t, 4))
			r.cfg.Seen = seenAs(test.seen)
			fields := `"ephemeral":"1h"` + test.fields
			if strings.Contains(test.fields, "ephemeral") {
				fields = test.fields[1:]
			}
			r.mustUpdate(t, fmt.Sprintf(`{"id":2,"name":"n1","host":"10.0.0.1","port":2,"uid":%q,%s}`, testlist.UID(2), fields))
			got := r.expiredNodes(t.Context())
			expired := len(got) == 1 && got[0].ID == 2
			if expired != test.gone || len(got) > 1 {
				t.Errorf("expired nodes: got %v, want n1 among them: %v", got, test.gone)
			}
		})
	}
}

func TestExpired_countsEarlierRuns(t *testing.T) {
	for watched, want := range map[time.Duration]int{time.Hour: 1, time.Hour - 1: 0} {
		r := (&network{}).newReplica(t, newList(t, 4))
		r.cfg.Seen = seenAs(map[string]Seen{testlist.UID(2): {For: time.Minute}})
		r.cfg.WatchedOutages = func([]uint64) (map[uint64]time.Duration, error) {
			return map[uint64]time.Duration{2: watched}, nil
		}
		r.mustUpdate(t, fmt.Sprintf(`{"id":2,"name":"n1","host":"10.0.0.1","port":2,"uid":%q,"ephemeral":"1h"}`, testlist.UID(2)))
		if got := r.expiredNodes(t.Context()); len(got) != want {
			t.Errorf("after %v in all runs: got %v, want %d nodes", watched, got, want)
		}
	}
}

// mustUpdate updates a node directly on the replica's list.
func (r *Replica) mustUpdate(t *testing.T, data string) {
	t.Helper()
	testaid.NoError(t, r.list.Apply([]awa.Change{{ID: r.list.State() + 1, Action: awa.Update, Data: data}}))
}

// One round removes at most a tenth of the nodes, or one node, so that a network fault can't empty the list.
func TestExpired_FewAtATime(t *testing.T) {
	for nodes, limit := range map[int]int{4: 1, 20: 2} {
		seen := map[string]Seen{}
		r := new(network).newReplica(t, newList(t, nodes))
		r.cfg.Seen = seenAs(seen)
		for i := 1; i <= 3; i++ {
			seen[testlist.UID(i)] = Seen{For: 2 * time.Hour}
			const node = `{"id":%d,"name":"n%d","host":"h","port":1,"uid":%q,"ephemeral":"1h"}`
			r.mustUpdate(t, fmt.Sprintf(node, i, i-1, testlist.UID(i)))
		}
		if got := r.expiredNodes(t.Context()); len(got) != limit {
			t.Errorf("%d of %d nodes expire, want %d", len(got), nodes, limit)
		}
	}
}
