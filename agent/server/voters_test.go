package server

import (
	"testing"

	"are-we-alive/pkg/awa"
)

func TestNeedsVoters(t *testing.T) {
	history, voters := awa.History{Epoch: 1, ID: "a"}, awa.VoterSet{Index: 7, UIDs: []string{"v"}}
	knowing := awa.Caller{History: history, Voters: voters.Mark()}
	behind := awa.Caller{History: history, Voters: awa.VoterMark{Since: 1, Sum: 1}}
	for name, test := range map[string]struct {
		from     awa.Caller
		uid      string
		logIndex uint64
		want     bool
	}{
		"the caller knows them":          {knowing, "follower", 0, false},
		"the caller knows older ones":    {behind, "follower", 0, true},
		"the caller has another history": {awa.Caller{Voters: voters.Mark()}, "follower", 0, true},
		"a voter answers":                {knowing, "v", 0, true},
		"an enlisted agent answers":      {knowing, "follower", 7, true},
	} {
		self := awa.Self{UID: test.uid, History: history, Voters: &voters, LogIndex: test.logIndex}
		if got := needsVoters(test.from, self); got != test.want {
			t.Errorf("%s: it is %t", name, got)
		}
	}
}
