package watch_test

import (
	"fmt"
	"testing"

	"are-we-alive/pkg/awa"
)

// Only the node's own agent makes the node online.
func TestMonitor_Sweep_who_answers(t *testing.T) {
	const uid, other = "11111111111111111111111111111111", "22222222222222222222222222222222"
	self := func(name, uid, cluster string) awa.Self {
		return awa.Self{Name: name, UID: uid, Cluster: cluster, Kinds: awa.LaterKinds()}
	}
	for name, c := range map[string]struct {
		uid  string // of the node n1
		ours string // cluster
		self awa.Self
		want string // "" for online
	}{
		"itself":                     {uid, "c1", self("n1", uid, "c1"), ""},
		"itself in capitals":         {uid, "c1", self("N1", uid, "c1"), ""},
		"itself, not registered yet": {"", "c1", self("n1", uid, "c1"), ""},
		"itself, not joined yet":     {"", "c1", self("n1", uid, ""), ""},
		"we have not joined yet":     {uid, "", self("n1", uid, "c1"), ""},
		"another name":               {uid, "c1", self("n7", other, "c1"), "another agent answers there: n7 of this cluster"},
		"another name, node without uid": {"", "c1", self("n7", other, "c1"), "another agent answers there: n7 of " +
			"this cluster"},
		"a new name with its uid": {uid, "c1", self("n7", uid, "c1"), ""},
		"another uid": {uid: uid, ours: "c1", self: self("n1", other, "c1"), want: "another agent answers there: n1 with " +
			"another uid of this cluster"},
		"no uid": {uid: uid, ours: "c1", self: self("n1", "", "c1"), want: "another agent answers there: n1 with another " +
			"uid of this cluster"},
		"another that has not joined":     {uid, "c1", self("n7", other, ""), "another agent answers there: n7"},
		"another, and we have not joined": {uid, "", self("n7", other, "c1"), "another agent answers there: n7"},
		"another cluster":                 {uid, "c1", self("n7", other, "c2"), "an agent of another cluster answers there (n7)"},
		"another cluster, all else alike": {uid, "c1", self("n1", uid, "c2"), "an agent of another cluster " +
			"answers there (n1)"},
		"itself, from before websites": {uid, "c1", awa.Self{Name: "n1", UID: uid, Cluster: "c1"},
			"its agent is too old for this cluster"},
		"the original program": {"", "c1", awa.Self{MacAddr: "x", Version: awa.VersionOriginal}, ""},
		"the original program, not ours": {uid, "c1", awa.Self{MacAddr: "x", Version: awa.VersionOriginal},
			"the original program answers there"},
	} {
		runCase(t, name, 1, func(s *scene) {
			s.list[0].UID, s.self.Cluster = c.uid, c.ours
			s.answerAs(s.list[0], c.self)
			heard, want := 0, "online, heard 1"
			s.cfg.Heard = func(awa.Node, awa.Self) { heard++ }
			if c.want != "" {
				want = "mismatch reply: " + c.want + ", heard 0"
			}
			st := s.sweep()[0]
			s.want("status", fmt.Sprint(statusText(st), ", heard ", heard), want)
			s.want("answer", st.Self, &c.self)
			s.want("attempts", s.pings(s.list...), 1) // a second attempt would get the same answer
		})
	}
}

// If two nodes have the same address, the agent at that address makes only its own node online.
func TestMonitor_Sweep_one_address_twice(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.list[1].Host = s.list[0].Host
		all := s.sweep()
		s.want("n1", statusText(all[0]), "online")
		s.want("n2", statusText(all[1]), "mismatch reply: another agent answers there: n1 of this cluster")
	})
}
