package replica

import (
	"fmt"
	"testing"

	"are-we-alive/pkg/awa"
)

// One of three voters is put back to a copy of the time when it did not vote, and another one is down that missed the
// newest edits. All start: the edits stay, because the third one has them.
func TestLab_RolledBackToFollower(t *testing.T) {
	for i := range 20 {
		runLab(t, fmt.Sprint(i), func(t *testing.T, l *lab) {
			n1, n2 := l.two()
			old := n2.copied()
			n2 = l.start("n2", n2.addr, n2.dir, nil)
			n3 := l.start("n3", "10.0.0.3:1", "", nil, n1.addr)
			l.untilVoters(3)
			n3.stop()
			for i := range 5 {
				n1.edit(awa.Create, createX(i))
			}
			l.same()
			n1.stop()
			n2.stop()
			n3 = l.start("n3", n3.addr, n3.dir, nil)
			l.start("n2", n2.addr, old, nil)
			l.start("n1", n1.addr, n1.dir, nil)
			n3.edit(awa.Create, createX(9))
			l.same()
			if !n3.has("x4") {
				t.Errorf("the list holds %v", n3.st.Nodes())
			}
		})
	}
}

// The founder is put back to a copy of the time when it voted alone, while two others vote. It follows them, and no
// edit is lost. Where it reaches none of them when it starts, as its list does not name them, it leads alone for a
// moment: what it decides then is set aside.
func TestLab_RolledBackToOnlyVoter(t *testing.T) {
	for name, test := range map[string]struct {
		alone    bool // on the list of the copy
		contacts []string
	}{
		"it knows another agent by its list":      {false, nil},
		"it knows another agent as a contact":     {true, []string{"10.0.0.2:1", "10.0.0.3:1"}},
		"it knows nobody, and the others call it": {true, nil},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			n1 := l.start("n1", "10.0.0.1:1", "", nil)
			l.until("it is on the list", func() bool { return len(n1.st.Nodes()) == 1 })
			alone := n1.copied()
			n1 = l.start("n1", n1.addr, n1.dir, nil)
			n2 := l.start("n2", "10.0.0.2:1", "", nil, n1.addr)
			l.until("both are on the list", func() bool { return len(n1.st.Nodes()) == 2 })
			l.same()
			old := n1.copied()
			if test.alone {
				old = alone
			}
			n1 = l.start("n1", n1.addr, n1.dir, nil)
			n3 := l.start("n3", "10.0.0.3:1", "", nil, n2.addr)
			l.untilVoters(3)
			for i := range 5 {
				n2.edit(awa.Create, createX(i))
			}
			l.same()
			n1.stop()
			l.until("another one leads", func() bool { return n2.IsLeader() || n3.IsLeader() })
			n1 = l.start("n1", n1.addr, old, nil, test.contacts...)
			n1.edit(awa.Create, createX(7))
			l.until("one of the others leads", func() bool { return !n1.IsLeader() && (n2.IsLeader() || n3.IsLeader()) })
			n2.edit(awa.Create, createX(8))
			l.same()
			for _, a := range []*labAgent{n1, n2, n3} {
				for _, x := range []string{"x4", "x7", "x8"} {
					if !a.has(x) && (x != "x7" || !test.alone || test.contacts != nil) {
						t.Errorf("%s lacks %s", a.name, x)
					}
				}
			}
		})
	}
}
