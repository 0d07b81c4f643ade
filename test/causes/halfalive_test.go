package causes

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// halfAliveFailures returns the failures of nodes that answer. Sockets can't show them, so web1 is made to see them.
func halfAliveFailures() []failure {
	losing := func(loss awa.Loss) func(*observer) {
		return func(o *observer) { o.db1.set(fault{seenAs: func(n *awa.NodeStatus) { n.Loss = &loss }}) }
	}
	return []failure{
		{cause: diagnosis.Crashed, story: "db1 is back from a crash", doctor: ownWords, begin: func(o *observer) {
			crash := awa.Crash{At: o.now().Add(-4 * time.Minute).Unix(), Back: o.now().Unix()}
			o.db1.set(fault{seenAs: func(n *awa.NodeStatus) { n.Crash = &crash }})
		}},
		{cause: diagnosis.FullVolume, story: "/var/log of db1 is full", doctor: ownWords,
			begin: db1Says(func(self *awa.Self) {
				self.Disks = map[awa.HealthCode]string{awa.FileSystemFull: "/var/log has no space left"}
			})},
		{cause: diagnosis.Cause(awa.FileSystemFailed), story: "/srv/db of db1 has failed", doctor: agreesOnDB1,
			begin: db1Says(func(self *awa.Self) {
				self.Health = []awa.HealthCode{awa.FileSystemFailed}
				self.Disks = map[awa.HealthCode]string{awa.FileSystemFailed: "/srv/db became read-only after an error"}
			})},
		{cause: diagnosis.Cause(awa.FileSystemError), story: "/srv/db of db1 has survived an error", doctor: agreesOnDB1,
			begin: db1Says(func(self *awa.Self) {
				self.Health = []awa.HealthCode{awa.FileSystemError}
				self.Disks = map[awa.HealthCode]string{awa.FileSystemError: "/srv/db had a disk error"}
			})},
		{cause: diagnosis.LosesPackets, story: "the link of db1 loses packets", doctor: ownWords,
			begin: losing(awa.Loss{Percent: 16, Link: &awa.LossyLink{SeenBy: 2, Of: 2}})},
		{cause: diagnosis.BrokenPath, story: "db1 no longer reaches web2", doctor: ownWords, begin: func(o *observer) {
			o.db1.set(fault{seenAs: func(n *awa.NodeStatus) { n.BrokenPaths = []awa.BrokenPath{{Peer: "web2"}} }})
		}},
		{cause: diagnosis.LossyPath, story: "packets from web1 to db1 get lost",
			begin: losing(awa.Loss{Percent: 8, Paths: []awa.LossyPath{{From: "web1", Percent: 16}}})},
	}
}

// measureNoLoss lets all nodes lose nothing for a whole window of samples, which ends an alarm about packet loss.
func (o *observer) measureNoLoss() {
	for _, a := range o.agents {
		a.set(fault{seenAs: func(n *awa.NodeStatus) { n.Loss = &awa.Loss{} }})
	}
	for range awa.MaxSamples {
		o.advance(sweepInterval)
		o.sweep()
	}
}

// reachEachOther lets all agents say that they miss no node, which ends an alarm about a broken path.
func (o *observer) reachEachOther() {
	for _, a := range o.agents {
		a.set(fault{seenAs: func(n *awa.NodeStatus) {
			n.Self = new(*n.Self)
			n.Self.Sees = []uint64{}
		}})
	}
}
