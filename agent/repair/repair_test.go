package repair_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/repair"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

const raid awa.HealthCode = "CHECK:raid"

// world is a cluster of three agents that have run for a day. web1 keeps track, and db1 has the silence.
type world struct {
	t               *testing.T
	tracker         *repair.Tracker
	watch           diagnosis.Watch
	status          awa.ClusterStatus
	web1, web2, db1 *awa.NodeStatus
}

func newWorld(t *testing.T) *world {
	now := time.Date(2026, 3, 1, 22, 0, 0, 0, time.UTC)
	began := now.Add(-24 * time.Hour)
	w := &world{t: t, tracker: &repair.Tracker{}, status: awa.ClusterStatus{Agent: "web1"},
		watch: diagnosis.Watch{Now: now, Since: began, Interval: awa.DefaultWatch}}
	for i, name := range []string{"web1", "web2", "db1"} {
		w.status.Nodes = append(w.status.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 1), Name: name, UID: name},
			Verdict: awa.Online, Since: began, Self: &awa.Self{Started: began.Unix()}, Loss: &awa.Loss{}})
	}
	w.web1, w.web2, w.db1 = &w.status.Nodes[0], &w.status.Nodes[1], &w.status.Nodes[2]
	return w
}

// silence silences a problem of db1 as the command does, and lets the tracker see that.
func (w *world) silence(code awa.HealthCode) {
	s := diagnosis.NewSilence(w.db1, code, w.watch.Now.Add(24*time.Hour), "")
	s = diagnosis.FitSilence(s, w.db1, diagnosis.Diagnose(w.status, w.watch.Now))
	w.db1.Node = w.db1.Node.WithSilences([]awa.Silence{s})
	w.pass(time.Minute)
}

// pass makes the sweeps of a time.
func (w *world) pass(d time.Duration) {
	for range d / w.watch.Interval {
		w.watch.Now = w.watch.Now.Add(w.watch.Interval)
		for _, n := range w.status.Nodes {
			if n.Self != nil {
				n.Self.Time = w.watch.Now.Unix()
			}
		}
		w.tracker.Note(w.status, diagnosis.Diagnose(w.status, w.watch.Now), w.watch)
	}
}

// lasts fails the test unless the silence is untouched after a time.
func (w *world) lasts(d time.Duration) {
	w.t.Helper()
	w.pass(d)
	if rest, differ := w.tracker.Remaining(w.db1.Node); differ || len(rest) != 1 {
		w.t.Fatalf("the silences are %+v, want the silence to last", rest)
	}
}

// ends fails the test unless the silence has ended after a time.
func (w *world) ends(d time.Duration) {
	w.t.Helper()
	w.pass(d)
	if rest, differ := w.tracker.Remaining(w.db1.Node); !differ || len(rest) > 0 {
		w.t.Fatalf("the silences are %+v, want none", rest)
	}
}

func (w *world) raidIs(state awa.CheckState) {
	w.db1.Checks = []awa.CheckResult{{Name: "raid", State: state}}
}

// restart starts a node's agent again.
func (w *world) restart(n *awa.NodeStatus) {
	n.Verdict = awa.Online
	n.Since = w.watch.Now
	n.Self = &awa.Self{Started: w.watch.Now.Unix()}
	n.Loss = nil
	if n == w.web1 {
		w.tracker = &repair.Tracker{}
		w.watch.Since = w.watch.Now
	}
}

// has gives db1 a problem, or takes it away.
func (w *world) has(code awa.HealthCode, isPresent bool) {
	w.raidIs(awa.CheckOK)
	w.db1.Disks = nil
	w.db1.Loss = &awa.Loss{}
	w.status.Health = nil
	switch {
	case !isPresent:
	case code == raid:
		w.raidIs(awa.CheckCritical)
	case code == awa.PacketLoss:
		w.db1.Loss = &awa.Loss{Percent: 9, Link: &awa.LossyLink{SeenBy: 2, Of: 2}}
	case code == awa.FileSystemFull:
		w.db1.Disks = map[awa.HealthCode]string{code: "/tmp has no space left"}
	default:
		w.status.Health = []awa.Condition{code.Condition("db1")}
	}
}

// forEachCode runs a test for each problem that can be silenced.
func forEachCode(t *testing.T, test func(*world, awa.HealthCode)) {
	for _, code := range append(awa.HealthCodes(), raid) {
		if diagnosis.CanSilence(code) {
			t.Run(string(code), func(t *testing.T) { test(newWorld(t), code) })
		}
	}
}

func TestTracker_endsASilenceWithItsProblem(t *testing.T) {
	forEachCode(t, func(w *world, code awa.HealthCode) {
		w.has(code, true)
		w.silence(code)
		w.has(code, false)
		w.lasts(10 * time.Second)
		w.has(code, true)
		w.lasts(time.Hour)
		w.has(code, false)
		w.lasts(10 * time.Second)
		w.ends(5 * time.Second)
		w.has(code, true) // before the leader has acted
		w.ends(time.Minute)
		w.silence(code)
		w.lasts(time.Minute)
	})
}

func TestTracker_keepsASilenceThatWasSetInAdvance(t *testing.T) {
	forEachCode(t, func(w *world, code awa.HealthCode) {
		w.silence(code)
		w.has(code, true)
		w.pass(time.Minute)
		w.has(code, false)
		w.lasts(time.Hour)
	})
}

func TestTracker_takesNoDeathForARepair(t *testing.T) {
	forEachCode(t, func(w *world, code awa.HealthCode) {
		w.has(code, true)
		w.silence(code)
		w.has(code, false)
		*w.db1 = awa.NodeStatus{Node: w.db1.Node, Verdict: awa.Offline}
		w.lasts(time.Hour)
		w.restart(w.db1) // after a reinstall, without the check
		w.ends(16 * time.Minute)
	})
}

func TestTracker_takesNoRestartForARepair(t *testing.T) {
	for code, unnoticed := range map[awa.HealthCode]time.Duration{
		raid: time.Hour, awa.DiskFull: 40 * time.Second, awa.NotNotified: 4 * time.Minute, awa.PacketLoss: 9 * time.Minute,
	} {
		t.Run(string(code), func(t *testing.T) {
			w := newWorld(t)
			w.has(code, true)
			w.silence(code)
			w.restart(w.db1)
			w.has(code, false)
			w.raidIs(awa.CheckPending)
			w.lasts(unnoticed)
		})
	}
}

func TestTracker_waitsForAMessageThatIsUnderWay(t *testing.T) {
	w := newWorld(t)
	w.has(awa.NotNotified, true)
	w.silence(awa.NotNotified)
	w.has(awa.NotNotified, false)
	w.db1.Self.Channels = []awa.Channel{{State: awa.ChannelSending}}
	w.lasts(time.Minute)
	w.db1.Self.Channels = []awa.Channel{{}}
	w.ends(15 * time.Second)
}

func TestTracker_keepsTheSilenceOfACheckThatBeginsToFlap(t *testing.T) {
	w := newWorld(t)
	w.raidIs(awa.CheckCritical)
	w.silence(raid)
	w.db1.Checks = []awa.CheckResult{{Name: "raid", State: awa.CheckOK, Flapping: 6}}
	w.lasts(5 * time.Minute)
	w.raidIs(awa.CheckOK)
	w.ends(15 * time.Second)
}

func TestTracker_needsBothEndsOfALossyPath(t *testing.T) {
	for name, reporter := range map[string]int{"the observer": 0, "another agent": 1} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			peer := &w.status.Nodes[reporter]
			peer.Loss.Paths = []awa.LossyPath{{From: "db1", Percent: 9}}
			w.silence(awa.PacketLoss)
			w.restart(peer)
			w.lasts(3 * time.Minute)
			peer.Loss = &awa.Loss{}
			w.lasts(6 * time.Minute)
			w.ends(2 * time.Minute)
		})
	}
}

func TestTracker_addsUpAnswersThatComeRarely(t *testing.T) {
	w := newWorld(t)
	w.raidIs(awa.CheckCritical)
	w.silence(raid)
	w.raidIs(awa.CheckOK)
	w.pass(5 * time.Second)
	w.db1.Verdict = awa.Unjudged
	w.lasts(25 * time.Second)
	w.db1.Verdict = awa.Online
	w.ends(5 * time.Second)
}

func TestTracker_releasesEachFileSystem(t *testing.T) {
	const logs, tmp, home = "/var/log has no space left", "/tmp has no space left", "/home has no space left"
	w := newWorld(t)
	w.db1.Disks = map[awa.HealthCode]string{awa.FileSystemFull: logs + ", " + tmp}
	w.silence(awa.FileSystemFull)
	w.db1.Disks[awa.FileSystemFull] = tmp
	w.pass(15 * time.Second)
	rest, differ := w.tracker.Remaining(w.db1.Node)
	if !differ || len(rest) != 1 || !slices.Equal(rest[0].Faults, []string{tmp}) {
		t.Fatalf("the silences are %+v, want one for %q", rest, tmp)
	}
	w.db1.Node = w.db1.Node.WithSilences(rest)
	w.lasts(time.Minute)
	w.db1.Disks[awa.FileSystemFull] = home
	w.ends(15 * time.Second)
}

func TestTracker_waitsForAWindowAndKeepsOtherSilences(t *testing.T) {
	w := newWorld(t)
	w.raidIs(awa.CheckCritical)
	w.silence(raid)
	all := w.db1.Node.Silences(w.watch.Now)
	all[0].AtLeastUntil = new(w.watch.Now.Add(time.Hour))
	other := awa.Silence{Code: awa.DiskFull, Until: all[0].Until}
	w.db1.Node = w.db1.Node.WithSilences(append(all, other))
	w.raidIs(awa.CheckOK)
	w.pass(59 * time.Minute)
	if rest, differ := w.tracker.Remaining(w.db1.Node); differ {
		t.Errorf("within the window, the silences are %+v, want both", rest)
	}
	w.pass(time.Minute)
	if rest, differ := w.tracker.Remaining(w.db1.Node); !differ || !reflect.DeepEqual(rest, []awa.Silence{other}) {
		t.Errorf("after the window, the silences are %+v, want only %+v", rest, other)
	}
}
