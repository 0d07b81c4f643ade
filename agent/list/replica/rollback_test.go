package replica

import (
	"context"
	"fmt"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// One of three voters is rolled back to a time when it was a follower, and a second voter has missed the latest
// edits. When all three start, the edits are kept because the third voter has them.
func TestLab_RolledBackToFollower(t *testing.T) {
	testaid.Slow(t)
	for i := range 20 {
		runLab(t, fmt.Sprint(i), func(t *testing.T, l *lab) {
			n1, n2 := l.startTwo()
			old := n2.stopAndCopy()
			n2 = l.start("n2", n2.addr, n2.dir, nil)
			n3 := l.start("n3", "10.0.0.3:1", "", nil, n1.addr)
			l.waitForVoters(3)
			n3.stop()
			for i := range 5 {
				n1.mustEdit(awa.Create, nodeJSON(i))
			}
			l.waitForSameList()
			n1.stop()
			n2.stop()
			n3 = l.start("n3", n3.addr, n3.dir, nil)
			l.start("n2", n2.addr, old, nil)
			l.start("n1", n1.addr, n1.dir, nil)
			n3.mustEdit(awa.Create, nodeJSON(9))
			l.waitForSameList()
			if !n3.hasNode("x4") {
				t.Errorf("the list holds %v", n3.st.Nodes())
			}
		})
	}
}

// The founder is rolled back to a time when it was the sole voter, but there are two other voters now. It follows
// them, and no edit is lost. If it knows no other agent at its start, it briefly leads alone, and the edits that it
// decides in that time are saved to a file.
func TestLab_RolledBackToOnlyVoter(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		alone    bool // the founder is the only node on the restored list
		contacts []string
	}{
		"it knows another agent by its list":      {false, nil},
		"it knows another agent as a contact":     {true, []string{"10.0.0.2:1", "10.0.0.3:1"}},
		"it knows nobody, and the others call it": {true, nil},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			n1 := l.start("n1", "10.0.0.1:1", "", nil)
			l.waitFor("it is on the list", func() bool { return len(n1.st.Nodes()) == 1 })
			alone := n1.stopAndCopy()
			n1 = l.start("n1", n1.addr, n1.dir, nil)
			n2 := l.start("n2", "10.0.0.2:1", "", nil, n1.addr)
			l.waitFor("both are on the list", func() bool { return len(n1.st.Nodes()) == 2 })
			l.waitForSameList()
			old := n1.stopAndCopy()
			if test.alone {
				old = alone
			}
			n1 = l.start("n1", n1.addr, n1.dir, nil)
			n3 := l.start("n3", "10.0.0.3:1", "", nil, n2.addr)
			l.waitForVoters(3)
			for i := range 5 {
				n2.mustEdit(awa.Create, nodeJSON(i))
			}
			l.waitForSameList()
			n1.stop()
			l.waitFor("another one leads", func() bool { return n2.IsLeader() || n3.IsLeader() })
			n1 = l.start("n1", n1.addr, old, nil, test.contacts...)
			n1.mustEdit(awa.Create, nodeJSON(7))
			l.waitFor("one of the others leads", func() bool { return !n1.IsLeader() && (n2.IsLeader() || n3.IsLeader()) })
			n2.mustEdit(awa.Create, nodeJSON(8))
			l.waitForSameList()
			ledAlone := test.alone && test.contacts == nil
			for _, a := range []*labAgent{n1, n2, n3} {
				for _, x := range []string{"x4", "x7", "x8"} {
					mayBeDropped := x == "x7" && ledAlone
					if !a.hasNode(x) && !mayBeDropped {
						t.Errorf("%s lacks %s", a.name, x)
					}
				}
			}
		})
	}
}

// editsFirst makes an edit just before an agent reads the nodes of another cluster.
type editsFirst struct {
	Peers
	edit func()
}

func (p editsFirst) NodesOf(ctx context.Context, addr string) (awa.NodeSet, error) {
	p.edit()
	return p.Peers.NodesOf(ctx, addr)
}

// Only an agent that is alone on its list joins a cluster that calls it, also if a node is added at the last moment.
func TestLab_editDuringChangeOfCluster(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		n1, _ := l.startTwo()
		alone := l.start("n3", "10.0.0.3:1", "", func(c *Config, _ *awa.Node) {
			own := c.Peers.(labPeers)
			c.Peers = editsFirst{own, func() { <-own.editLater(nodeJSON(1)) }}
		})
		l.waitForListing(alone)
		n1.mustEdit(awa.Create, `{"name":"n3","host":"10.0.0.3","port":1}`)
		time.Sleep(time.Minute) // on synctest's clock: enough for n3 to change its cluster, which it must not do
		if !alone.hasNode("x1") {
			l.t.Errorf("n3 has the nodes %v, want the confirmed x1 among them\n%s", alone.st.Nodes(), alone.log)
		}
	})
}
