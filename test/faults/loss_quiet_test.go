//go:build system && loss

package faults

import (
	"syscall"
	"testing"
	"time"
)

// Five agents with default settings warn of no packet loss while all paths lose 0.5 %, and agents are starved, paused,
// restarted and cut off in turn.
func TestNoLoss(t *testing.T) {
	duration := *runFor
	t.Parallel()
	c := newSmallCluster(t, 5)
	r := newReceiver(c)
	r.subscribe()
	c.startAll()
	printer := c.net.addHost("printer", 50)
	c.edit(c.n(1), "node", "add", printer.name, printer.addr, "--ping")
	c.awaitVoters(5, voterMost)
	for _, a := range c.agents {
		loseBetween(a.host, c.except(a), inbound, 0.5)
	}
	loseBetween(printer, c.agents, bothWays, 0.5)

	checks := c.startPolling(10 * time.Second)
	faults := []func(*agent){(*agent).starve, (*agent).pauseBriefly, (*agent).restartTwice, (*agent).cutOffBriefly}
	turns := 0
	for began := time.Now(); time.Since(began) < duration; turns++ {
		faults[turns%len(faults)](c.agents[turns%len(c.agents)])
		hold(t, 20*time.Second)
	}

	measured := 0
	highest := 0.0
	answers := checks.soFar()
	for _, w := range answers {
		if len(w.blamed()) > 0 {
			t.Fatalf("%s said at %s: %s", w.asked, w.began.Format(clockFormat), w.Text)
		}
		if w.LossMax != nil {
			measured++
			highest = max(highest, *w.LossMax)
		}
	}
	for _, m := range r.all() {
		if m.isAboutLoss() {
			t.Errorf("a message is about loss: %v", m)
		}
	}
	t.Logf("%d faults; %d of %d checks had a figure, at most %v%%", turns, measured, len(answers), highest)
	if measured == 0 {
		t.Error("no loss was measured, so the test shows nothing")
	}
}

// starve runs the agent only a tenth of the time for a minute. Its pauses are longer than a retransmission timeout.
func (a *agent) starve() {
	for began := time.Now(); time.Since(began) < time.Minute; {
		a.pauseFor(450 * time.Millisecond)
		hold(a.c.t, 50*time.Millisecond)
	}
}

func (a *agent) pauseBriefly() { a.pauseFor(30 * time.Second) }

func (a *agent) pauseFor(span time.Duration) {
	a.process.Signal(syscall.SIGSTOP)
	hold(a.c.t, span)
	a.process.Signal(syscall.SIGCONT)
}

// restartTwice restarts the agent cleanly, and again after killing it.
func (a *agent) restartTwice() {
	a.stop()
	a.start()
	hold(a.c.t, 10*time.Second)
	a.kill()
	a.start()
}

func (a *agent) cutOffBriefly() {
	a.host.cutOff()
	hold(a.c.t, 30*time.Second)
	a.host.clearFirewall()
}
