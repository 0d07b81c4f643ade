package replica

import (
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testlist"
)

// says is an answer to a ping of agent i.
func says(i, leader int, voters ...int) awa.Self {
	s := awa.Self{UID: testlist.UID(i), Leader: testlist.UID(leader), Cluster: "c",
		History: testlist.History}
	if len(voters) > 0 {
		s.Voters = &awa.VoterSet{Index: 1, Term: 1}
	}
	for _, v := range voters {
		s.Voters.UIDs = append(s.Voters.UIDs, testlist.UID(v))
	}
	return s
}

func TestLeader_AsOthersSay(t *testing.T) {
	leads := func(i int, index, term uint64, voters ...int) awa.Self {
		s := says(i, i, voters...)
		s.Voters.Index, s.Voters.Term = index, term
		return s
	}
	for name, test := range map[string]struct {
		answers []awa.Self
		want    int
	}{
		"the leader alone":                 {[]awa.Self{says(1, 1, 1, 2, 3)}, 1},
		"with its voters":                  {[]awa.Self{says(1, 1, 1, 2, 3), says(2, 1, 1, 2, 3), says(3, 1)}, 1},
		"a follower names one":             {[]awa.Self{says(4, 1)}, 0},
		"a later term":                     {[]awa.Self{leads(2, 1, 2, 1, 2, 3), says(1, 1, 1, 2, 3), says(3, 1)}, 2},
		"a founder that was put back":      {[]awa.Self{leads(2, 7, 2, 1, 2, 3), leads(1, 1, 3, 1)}, 2},
		"one that has stepped down":        {[]awa.Self{leads(4, 1, 9, 4), says(4, 1), says(1, 1, 1, 2)}, 1},
		"an agent that is not on the list": {[]awa.Self{says(99, 99, 99)}, 0},
		"a leader without voters": {[]awa.Self{{UID: testlist.UID(1), Leader: testlist.UID(1),
			Voters: &awa.VoterSet{Index: 9}}}, 0},
		"what a voter that is not a leader is": {[]awa.Self{says(2, 1, 1, 2, 3)}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := new(network).replica(t, listOf(t, 5))
			for _, self := range test.answers {
				r.learn(self)
			}
			want := ""
			if test.want > 0 {
				want = testlist.UID(test.want)
			}
			for range 50 { // in whatever order the answers are looked at
				if got := r.Leader(); got != want {
					t.Fatalf("the leader is %s, not %s", got, want)
				}
			}
			if v := r.list.Meta().Voters; v.Index != 0 {
				t.Errorf("%+v was kept on disk", v)
			}
		})
	}
}

// What agents said before they went away does not count against one that leads now.
func TestLeader_OthersAway(t *testing.T) {
	seen := map[string]Seen{}
	r := new(network).replica(t, listOf(t, 5))
	r.cfg.Seen = seenAs(seen)
	for _, self := range []awa.Self{says(3, 3, 1, 2, 3), says(2, 3), says(1, 3)} {
		r.learn(self)
	}
	seen[testlist.UID(2)], seen[testlist.UID(3)] = Seen{}, Seen{}
	if got := r.Leader(); got != testlist.UID(3) {
		t.Errorf("while nobody else leads the leader is %s", got)
	}
	r.learn(says(1, 1, 1))
	if got := r.Leader(); got != testlist.UID(1) {
		t.Errorf("the leader is %s", got)
	}
}
