//go:build system && (!only || loss)

package faults

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

var realInterval = flag.Bool("real-interval", false, "test packet loss with default settings, and in more cases")

// Times with default settings. They scale with the time between background checks.
const (
	lossWindow     = 10 * time.Minute
	lossWarmUp     = 4 * time.Minute // until an agent publishes a figure
	linkReportedIn = 5 * time.Minute
	pathReportedIn = 10 * time.Minute
	lossEndsIn     = 11 * time.Minute
)

// lossyDeathMost is how soon a lossy node that falls silent must be offline.
const lossyDeathMost = 30 * time.Second

// lossCase is a place at which packets get lost: between a server and the agents.
type lossCase struct {
	size     int // the number of agents
	way      direction
	onePath  bool // only n1's packets are affected
	pingNode bool // the server is a ping node, and not n2
}

// lossScene is a running cluster for a lossCase.
type lossScene struct {
	*cluster
	lossCase
	watch    time.Duration
	server   *host
	name     string // of the server's node
	receiver *receiver
}

// With 20 % loss, the right link or path is blamed in time, with the right figure, and the warning ends with the loss.
func TestLoss(t *testing.T) {
	t.Parallel()
	const percent = 20
	cases := map[string]lossCase{
		"inbound":  {size: 5, way: inbound},
		"outbound": {size: 5, way: outbound},
		"one path": {size: 5, way: bothWays, onePath: true},
	}
	if *realInterval {
		cases["both ways"] = lossCase{size: 5, way: bothWays} // otherwise left to TestLoss_half
		cases["ping node"] = lossCase{size: 5, way: inbound, pingNode: true}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLossScene(t, c, 300*time.Millisecond)
			checks := s.pollBothEnds()
			began := s.lose(percent)
			s.awaitBlame(began)
			s.awaitFigure(began, percent)

			endLoss(s.hosts()...)
			endLoss(s.server)
			s.awaitWithin("the warning ended", time.Now(), s.scaled(lossEndsIn), func() error {
				if got := s.ask(s.n(1)); len(got.blamed()) > 0 {
					return fmt.Errorf("the check says %s", got.Text)
				}
				return nil
			})
			for _, w := range checks.soFar() {
				if slices.ContainsFunc(w.blamed(), func(blamed string) bool { return blamed != s.culprit() }) {
					t.Fatalf("%s blamed %q at %s: %s", w.asked, w.blamed(), w.began.Format(clockFormat), w.Text)
				}
			}
		})
	}
}

// With 50 % loss, a node is losing packets and stays online. Its death is still noticed.
func TestLoss_half(t *testing.T) {
	t.Parallel()
	const percent = 50
	cases := map[string]lossCase{"both ways": {size: 5, way: bothWays}}
	if *realInterval {
		cases["inbound"] = lossCase{size: 5, way: inbound}
		cases["outbound"] = lossCase{size: 5, way: outbound}
		cases["one path"] = lossCase{size: 5, way: bothWays, onePath: true}
		cases["two agents"] = lossCase{size: 2, way: bothWays}
		cases["ping node"] = lossCase{size: 5, way: inbound, pingNode: true}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLossScene(t, c, time.Second) // nearly every sweep waits that long for a ping
			checks := s.pollBothEnds()
			began := s.lose(percent)
			s.awaitBlame(began)
			if *realInterval {
				s.awaitFigure(began, percent)
			}
			s.wantCalm(checks.soFar(), began)

			s.server.cutOff()
			s.awaitOffline(lossyDeathMost)
		})
	}
}

// newLossScene starts the agents. shortWatch is their time between background checks, unless -real-interval is set.
func newLossScene(t *testing.T, c lossCase, shortWatch time.Duration) *lossScene {
	s := &lossScene{cluster: newSmallCluster(t, c.size), lossCase: c, watch: awa.DefaultWatch}
	s.receiver = newReceiver(s.cluster)
	s.receiver.subscribe()
	if !*realInterval {
		s.watch = shortWatch
		for _, a := range s.agents {
			a.configure(map[string]string{"watch": shortWatch.String()})
		}
	}
	s.startAll()
	s.server = s.n(2).host
	s.name = s.n(2).name
	if c.pingNode {
		s.awaitVoters(c.size, voterMost) // other agents ping it less often than the short interval
		s.name = "printer"
		s.server = s.net.addHost(s.name, 50)
		s.edit(s.n(1), "node", "add", s.name, s.server.addr, "--ping")
	}
	s.awaitOK()
	if *realInterval {
		hold(t, lossWindow) // a window full of clean samples is the slowest start
	}
	return s
}

// hold lets a situation last for a time.
func hold(t *testing.T, span time.Duration) {
	select {
	case <-time.After(span):
	case <-t.Context().Done():
	}
}

// scaled returns what a time with default settings is with the scene's interval.
func (s *lossScene) scaled(d time.Duration) time.Duration { return d / awa.DefaultWatch * s.watch }

// pollBothEnds runs live checks at n1 and n2.
func (s *lossScene) pollBothEnds() *pollers {
	ends := *s.cluster
	ends.agents = ends.agents[:2]
	return ends.startPolling(max(3*time.Second, 2*s.watch))
}

// lose begins the loss, and returns the time.
func (s *lossScene) lose(percent float64) time.Time {
	others := slices.DeleteFunc(slices.Clone(s.agents), func(a *agent) bool { return a.host == s.server })
	if s.onePath {
		others = others[:1]
	}
	loseBetween(s.server, others, s.way, percent)
	return time.Now()
}

// isPath reports whether the agents can only blame a path.
func (s *lossScene) isPath() bool { return s.onePath || s.size == 2 }

// culprit returns what must be blamed, as answer.blamed names it.
func (s *lossScene) culprit() string {
	if s.isPath() {
		return "n1-" + s.name
	}
	return s.name
}

// await is like testaid.Await, but checks only as often as the agents do, because it can take minutes.
func (s *lossScene) await(most time.Duration, check func() error) {
	s.t.Helper()
	testaid.Await(s.t, most, func() error {
		hold(s.t, s.watch)
		return check()
	})
}

// awaitWithin waits for a condition that must hold within a time of began.
func (s *lossScene) awaitWithin(what string, began time.Time, most time.Duration, check func() error) {
	t := s.t
	t.Helper()
	s.await(most, check)
	took := time.Since(began).Round(100 * time.Millisecond)
	t.Logf("%s after %v", what, took)
	if *realInterval && took > most { // Await allows more on a busy machine
		t.Errorf("%s after %v, want %v at most", what, took, most)
	}
}

// awaitBlame waits until the culprit is blamed.
func (s *lossScene) awaitBlame(began time.Time) {
	s.t.Helper()
	most := s.scaled(linkReportedIn)
	if s.isPath() {
		most = s.scaled(pathReportedIn)
	}
	if !*realInterval {
		// The agents are still collecting their first samples. They also get a third fewer, because a lost packet
		// delays a sweep by more than the interval.
		most = 2*most + s.scaled(lossWarmUp)
	}
	var got answer
	s.awaitWithin(s.culprit()+" was blamed", began, most, func() error {
		got = s.ask(s.n(1))
		if got.State == stateOK || !slices.Contains(got.blamed(), s.culprit()) {
			return fmt.Errorf("the check says %s", got.Text)
		}
		return nil
	})
	s.t.Log(got.Text)
}

// awaitFigure checks the figure once the loss has filled the window.
//
// At 20 %, a link has 300 to 480 samples and a standard deviation of 2 points, so it is off by a third about once in
// 200 windows. A path has 4 points, and is off once in ten. So the figure gets two more windows to come right.
func (s *lossScene) awaitFigure(began time.Time, truth float64) {
	s.t.Helper()
	window := s.scaled(lossWindow)
	hold(s.t, window-time.Since(began))
	figure := func() float64 {
		loss := s.ask(s.n(1)).node(s.name).Loss
		if s.isPath() && len(loss.Paths) > 0 {
			return loss.Paths[0].Percent
		}
		return loss.Percent
	}
	s.t.Logf("with a full window, the figure is %v%% for %v%%", figure(), truth)
	s.await(2*window, func() error {
		if got := figure(); math.Abs(got-truth) > truth/3 {
			return fmt.Errorf("the figure is %v%% for %v%%", got, truth)
		}
		return nil
	})
}

// awaitOffline waits until a check at n1 says that the server is offline.
func (s *lossScene) awaitOffline(most time.Duration) {
	s.t.Helper()
	began := time.Now()
	testaid.Await(s.t, most, func() error {
		if got := s.ask(s.n(1)); got.verdictOf(s.name) != string(awa.Offline) {
			return fmt.Errorf("the check says %s", got.Text)
		}
		return nil
	})
	s.t.Logf("offline after %v", time.Since(began).Round(100*time.Millisecond))
}

// wantCalm checks that no node was away or flapping, once the agents had two minutes to see the signs of loss.
//
// The first signs are late answers, whose pace TCP sets. A short interval doesn't bring them sooner, and its many sweeps
// can make a node flap before then. So with a short interval, only a node that is offline fails the test.
func (s *lossScene) wantCalm(checks []witnessed, began time.Time) {
	t := s.t
	t.Helper()
	calmFrom := began.Add(s.scaled(2 * time.Minute))
	early := 0
	for _, w := range checks {
		switch {
		case !w.showsAbsence():
		case w.began.Before(calmFrom):
			early++
			t.Logf("after %v, %s said %s", w.began.Sub(began).Round(time.Second), w.asked, w.Text)
		case !*realInterval && !w.showsDeath():
			t.Logf("after %v, %s said %s", w.began.Sub(began).Round(time.Second), w.asked, w.Text)
		default:
			t.Errorf("after %v, %s said %s", w.began.Sub(began).Round(time.Second), w.asked, w.Text)
		}
	}
	t.Logf("%d of %d checks showed an absence before the signs of loss", early, len(checks))
	for _, m := range s.receiver.all() {
		t.Logf("after %v, a message said %s", m.arrived.Sub(began).Round(time.Second), m.title)
		if m.arrived.After(calmFrom) && !m.isAboutLoss() {
			t.Errorf("a message is not about the loss: %v", m)
		}
	}
}

// showsAbsence reports whether the answer has a node that is not online, not reached or flapping.
func (a answer) showsAbsence() bool {
	for _, h := range a.Health {
		if h.Code == string(awa.NotReached) || h.Code == string(awa.Isolated) {
			return true
		}
	}
	return slices.ContainsFunc(a.Nodes, func(n nodeAnswer) bool { return n.Verdict != string(awa.Online) || n.Flapping > 0 })
}

// showsDeath reports whether the answer has a node that no agent reaches.
func (a answer) showsDeath() bool {
	return slices.ContainsFunc(a.Nodes, func(n nodeAnswer) bool { return diagnosis.IsDead(awa.Verdict(n.Verdict)) })
}

// blamed returns what the answer blames for packet loss: "n2" for a link, and "n1-n2" for a path in either direction.
func (a answer) blamed() (all []string) {
	for _, h := range a.Health {
		switch {
		case h.Code != string(awa.PacketLoss):
		case h.Peer == "":
			all = append(all, h.Agent)
		default:
			all = append(all, min(h.Agent, h.Peer)+"-"+max(h.Agent, h.Peer))
		}
	}
	return all
}

// node returns what the answer says of a node, or the zero value.
func (a answer) node(name string) nodeAnswer {
	for _, n := range a.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nodeAnswer{}
}

// isAboutLoss reports whether the title of a message is about packet loss.
func (m message) isAboutLoss() bool {
	return strings.Contains(m.title, awa.LosingPackets) || strings.Contains(m.title, "being lost")
}
