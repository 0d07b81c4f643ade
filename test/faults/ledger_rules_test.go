//go:build system && !only

package faults

import (
	"testing"
	"time"
)

// A reason that fits too many edits would let the chaos tests pass whatever the agents lose.
func TestLedger_explain(t *testing.T) {
	restored := &agent{name: "n1"}
	other := &agent{name: "n2"}
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	edit := func(a *agent, change uint64, second int64, result outcome) sentEdit {
		return sentEdit{Key: "key", Outcome: result, Change: change, Sent: at(second), Answered: at(second), agent: a}
	}
	acked := func(a *agent, change uint64, second int64) sentEdit { return edit(a, change, second, acknowledged) }

	// n1 returns at second 20 to its snapshot of second 10. The others have change 50.
	minority := rollback{agents: []*agent{restored}, undone: span{at(10), at(20)}, unaware: span{at(20), at(25)}, kept: 50}
	majority := minority
	majority.majorityLost = true
	conflict := []sentEdit{acked(restored, 31, 21)}
	caughtUp := []sentEdit{acked(restored, 51, 21)}
	after := func(r rollback, edits []sentEdit) ledger { return ledger{rollbacks: []rollback{r}, edits: edits} }
	recovered := ledger{rescues: []rescue{{command: byRecover, fork: 50, over: at(20)}}}

	var nowhere whereabouts
	listed := whereabouts{listed: map[string]bool{"key": true}}
	inFile := whereabouts{files: map[string]string{"key": "file"}}

	for name, test := range map[string]struct {
		ledger ledger
		edit   sentEdit
		found  whereabouts
		want   reason
	}{
		"accepted while unaware":       {after(minority, conflict), conflict[0], inFile, byUnaware},
		"accepted after catching up":   {after(minority, caughtUp), caughtUp[0], inFile, wronglyAside},
		"accepted too late":            {after(minority, conflict), acked(restored, 32, 26), inFile, wronglyAside},
		"confirmed by newer voters":    {after(minority, conflict), acked(other, 40, 15), inFile, wronglyAside},
		"contested by the only voter":  {after(majority, conflict), acked(other, 40, 15), inFile, byConflict},
		"not contested":                {after(majority, caughtUp), acked(other, 40, 15), inFile, wronglyAside},
		"older than the snapshot":      {after(majority, conflict), acked(other, 20, 5), inFile, wronglyAside},
		"only on the rolled-back disk": {after(majority, nil), acked(restored, 51, 19), nowhere, lostDisks},
		"on another disk too":          {after(majority, nil), acked(restored, 50, 19), nowhere, vanished},
		"in the logs of a majority":    {after(minority, nil), acked(restored, 51, 19), nowhere, vanished},
		"given up by recover":          {recovered, acked(other, 51, 19), inFile, byRecover},
		"taken over by recover":        {recovered, acked(other, 50, 19), inFile, wronglyAside},
		"sent after recover":           {recovered, acked(other, 51, 21), inFile, wronglyAside},
		"refused and on the list":      {ledger{}, edit(other, 0, 1, refused), listed, refusedMade},
		"refused and in a file":        {ledger{}, edit(other, 0, 1, refused), inFile, refusedMade},
	} {
		if got := test.ledger.explain(test.edit, test.found); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
