package consensus

import (
	"encoding/json"
	"testing"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
)

// TestMayLead lets an agent stand for election once its log has come as far as the one that it dropped, and to the
// configuration that took its vote.
func TestMayLead(t *testing.T) {
	for name, test := range map[string]struct {
		retired  uint64 // entry of the configuration that took the vote
		dropped  place
		snapshot place
		log      int // entries of term 3, from 1 on; the third is a configuration
		may      bool
	}{
		"it never lost anything":              {may: true},
		"it has not come to the loss":         {retired: 4, log: 9},
		"it has come to the loss":             {retired: 3, log: 3, may: true},
		"a log as long as the dropped one":    {dropped: place{3, 5}, log: 5, may: true},
		"a shorter log":                       {dropped: place{3, 5}, log: 4},
		"a shorter log of a later term":       {dropped: place{2, 5}, log: 4, may: true},
		"a longer log of an earlier term":     {dropped: place{4, 5}, log: 9},
		"nothing yet":                         {dropped: place{3, 5}},
		"a snapshot that ends where that did": {dropped: place{3, 5}, snapshot: place{3, 5}, may: true},
		"a snapshot that ends before":         {dropped: place{3, 5}, snapshot: place{3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			st := testlist.Open(t)
			c := newTestConsensus(t, st, t.TempDir())
			var entries [][]byte
			for i := range test.log {
				kind := raft.LogNoop
				if i == 2 {
					kind = raft.LogConfiguration
				}
				entries = append(entries, encodeLog(&raft.Log{Term: 3, Type: kind, Data: configOf(c.uid)}))
			}
			testaid.NoError(t, st.AppendLog(1, entries))
			lost, err := json.Marshal(awa.VoterSet{Index: test.retired})
			testaid.NoError(t, err)
			for key, value := range map[string][]byte{
				retiredKey: lost, floorKey: append(bigEndian(test.dropped.term), bigEndian(test.dropped.index)...),
			} {
				testaid.NoError(t, st.SetStable(key, value))
			}
			if may, err := c.mayLead(test.snapshot); err != nil || may != test.may {
				t.Errorf("it may lead: %v (%v)", may, err)
			}
		})
	}
}
