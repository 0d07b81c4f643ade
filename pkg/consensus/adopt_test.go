package consensus

import (
	"fmt"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/awatest/testlist"
)

// What has changed since is not dropped.
func TestAdopt_ListHasMovedOn(t *testing.T) {
	st, dir := testlist.Open(t), t.TempDir()
	if err := st.Init(awa.ChangeSet{Cluster: "c", History: testlist.History,
		Changes: testlist.Changes(t, 3)}); err != nil {
		t.Fatal(err)
	}
	c := newTestConsensus(t, st, dir)
	done, err := c.Adopt(Adoption{From: 2, State: 1, Cluster: "c",
		History: awa.History{Epoch: 2, ID: "0123456789abcdef"}, Switch: true})
	if done || err != nil || st.State() != 3 || st.Meta().History != testlist.History {
		t.Errorf("%v, %v: it holds state %d of history %s", done, err, st.State(), st.Meta().History)
	}
	start(t, c)
	stop(t, c)
	if st.State() != 3 {
		t.Errorf("after a start it holds state %d", st.State())
	}
}

// The list may get changes of its new history before the log of the old one is dropped. A crash in between must not
// leave that log.
func TestAdopt_CrashAfterNews(t *testing.T) {
	later := awa.History{Epoch: 2, ID: "0123456789abcdef"}
	st, dir := founded(t)
	c := newTestConsensus(t, st, dir)
	start(t, c)
	testaid.Eventually(t, "it leads", c.IsLeader)
	stop(t, c)
	cluster := st.Meta().Cluster
	record := fmt.Appendf(nil, `{"from":0,"state":0,"cluster":%q,"history":%q,"switch":true}`, cluster, later)
	testaid.NoError(t, st.SetStable(adoptingKey, record))
	testaid.NoError(t, st.Rebase(0, 0, cluster, later, awa.Position{}))
	testaid.NoError(t, st.Apply(testlist.Changes(t, 1)))
	if err := c.Start(); err != nil {
		t.Fatalf("after the crash it does not start: %v", err)
	}
	defer stop(t, c)
	if c.lastIndex() != 0 || c.Term() != 0 || st.State() != 1 {
		t.Errorf("its log ends at %d, its term is %d, its list is at change %d", c.lastIndex(), c.Term(), st.State())
	}
}
