package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testlist"
)

// An agent that is among its own contacts has not met anybody yet: after a
// power failure all may have moved, and find each other late.
func TestMeet_ItselfIsNobody(t *testing.T) {
	for other, takes := range map[string]time.Duration{"down:1": time.Minute, "other:1": 0} {
		synctest.Test(t, func(t *testing.T) {
			st, began := listOf(t, 1), time.Now()
			net := &network{selfs: map[string]awa.Self{"own:1": {UID: st.Meta().UID, Instance: "this"}, "other:1": says(1, 1)}}
			r := net.replica(t, st)
			r.cfg.Contacts = []string{"own:1", other}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := r.Meet(ctx); err != nil || time.Since(began) != takes {
				t.Errorf("with %s it tried for %v (%v)", other, time.Since(began), err)
			}
		})
	}
}

// An agent whose list has it where it is, and which lacks an edit that moved it
// since, registers again.
func TestRegister_Behind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const other = "10.0.0.1:2"
		moved := awa.Change{ID: 3, Action: awa.Update,
			Data: `{"id":1,"name":"n0","host":"10.0.0.33","port":"1","uid":"` + testlist.UID(1) + `"}`}
		self := says(2, 2, 2)
		self.State = 3
		net := &network{
			selfs: map[string]awa.Self{other: self}, replies: map[string][]reply{other: {{id: 4}}},
			lists: map[string]awa.ChangeSet{other: setOf(append(testlist.Changes(t, 2), moved))}, gone: []time.Duration{time.Minute},
		}
		r := net.replica(t, listOf(t, 2))
		r.uid = testlist.UID(1)
		go r.keepUp(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r.StayRegistered(ctx, r.list.Nodes()[0])
		if len(net.edits) != 1 || net.edits[0].Action != awa.Update || net.edits[0].IfChanged != 3 {
			t.Errorf("it registered with %+v", net.edits)
		}
		// One that claims more than it has holds nobody up for good.
		for state, takes := range map[uint64]time.Duration{9: levelWait, 3: 0} {
			self.State = state
			net.selfs[other] = self
			if began := time.Now(); !r.upToDate(t.Context()) || time.Since(began) != takes {
				t.Errorf("it waits %v for change %d", time.Since(began), state)
			}
		}
	})
}

// An agent without a list gets all of one, or as much as the contact has.
func TestJoin(t *testing.T) {
	all := testlist.Changes(t, 9)
	for name, test := range map[string]struct {
		set    awa.ChangeSet
		joined bool
		state  uint64
	}{
		"all of it":          {setOf(all), true, 9},
		"it says too much":   {setOf(append(all[:5:5], make([]awa.Change, 4)...)), true, 4},
		"it has none itself": {awa.ChangeSet{}, false, 0},
		"it is damaged":      {setOf(all[1:]), false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			st := testlist.Open(t)
			cfg := (&network{lists: map[string]awa.ChangeSet{"a:1": test.set}}).replica(t, st).cfg
			cfg.Contacts = []string{"a:1", "b:1"}
			joined, err := Join(t.Context(), cfg, syncTimeout, func([]Tried, time.Duration) bool { return false })
			if joined != test.joined || err != nil || st.State() != test.state {
				t.Errorf("joined: %t (%v), at state %d", joined, err, st.State())
			}
		})
	}
}
