package replica

import (
	"cmp"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testlist"
)

// A restarted agent calls before it is pinged, and so looks like a second process until it has answered.
func TestForgetMatchingCallers(t *testing.T) {
	for name, test := range map[string]struct {
		answersAs, answersAt string // "" for the listed address
		left                 int
	}{
		"it answers at its listed address": {answersAs: "new"},
		"another process answers there":    {answersAs: "old", left: 1},
		"it answers elsewhere":             {answersAs: "new", answersAt: "10.9.9.9:1", left: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := new(network).newReplica(t, newList(t, 3))
			uid := testlist.UID(2)
			addr := r.listedAddr(uid)
			meta := r.list.Meta()
			self := awa.Self{UID: uid, Instance: "old", Cluster: meta.Cluster, History: meta.History}
			r.RecordAnswer(addr, self)
			r.RecordRequest(awa.Caller{UID: uid, Instance: "new", Addr: addr, Cluster: meta.Cluster, History: meta.History})
			if len(r.mismatchedCallers()) != 1 {
				t.Fatal("the new process was not noticed")
			}
			self.Instance = test.answersAs
			r.RecordAnswer(cmp.Or(test.answersAt, addr), self)
			r.forgetMatchingCallers()
			if left := len(r.mismatchedCallers()); left != test.left {
				t.Errorf("%d callers are left to verify, want %d", left, test.left)
			}
		})
	}
}
