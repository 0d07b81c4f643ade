package notify

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
)

func (o *office) setStatus(status int) { o.locked(func() { o.status = status }) }

// test sends a test from an agent, as notify test does.
func (o *office) test(d *Dispatcher) {
	url := o.chat[0].URL
	sender := delivery.Sender{URL: url, Dial: d.agent.Dial}
	send := func(ctx context.Context) error { return sender.Send(ctx, url.TestText("n1")) }
	d.NoteTest(o.t.Context(), url.ID(), send(o.t.Context()), send)
}

func (o *office) wantFailing(d *Dispatcher, want bool) {
	o.t.Helper()
	var self awa.Self
	d.Describe(&self)
	isFailing := self.Channels[0].State == awa.ChannelFailing
	if isFailing != want || slices.Contains(self.Health, awa.NotNotified) != want || self.Notifies == want {
		o.t.Errorf("%s has %+v and %v, want failing: %v", d.agent.UID, self.Channels[0], self.Health, want)
	}
}

// restarted returns a new process of an agent, which doesn't run.
func (o *office) restarted(agent int) *Dispatcher {
	d := o.newAgent(agent)
	d.Set(Settings{Targets: o.chat})
	return d
}

func TestRefusal_ofATestLastsUntilOnePasses(t *testing.T) {
	inOffice(t, 1, func(o *office) {
		o.setStatus(http.StatusNotFound)
		o.test(o.agents[0])
		o.want(3 * time.Hour)
		o.wantFailing(o.agents[0], true)
		o.wantFailing(o.restarted(0), true)
		if len(o.attempts) > 0 {
			t.Errorf("the agent keeps trying the refusing service: %v", o.attempts)
		}
		o.setStatus(0)
		o.test(o.agents[0])
		o.want(10*time.Minute, "This URL works")
		o.wantFailing(o.agents[0], false)
		o.wantFailing(o.restarted(0), false)
	})
}

func TestRefusal_ofAMessageLastsUntilOnePasses(t *testing.T) {
	inOffice(t, 4, func(o *office) {
		o.setStatus(http.StatusForbidden)
		o.locked(func() { o.dead[3] = time.Now() })
		o.want(10 * time.Minute)
		o.wantFailing(o.agents[0], true)
		o.wantFailing(o.agents[1], false) // it has only helped out
		o.setStatus(0)
		o.want(10*time.Minute, "n4 is offline")
		for _, d := range o.agents[:3] {
			o.wantFailing(d, false)
		}
	})
}

func TestRefusal_endsForAllAgentsThatShareIt(t *testing.T) {
	inOffice(t, 3, func(o *office) {
		o.setStatus(http.StatusForbidden)
		o.test(o.agents[1])
		o.test(o.agents[2])
		o.pass(10 * time.Minute)
		o.setStatus(0)
		o.test(o.agents[0]) // its success says nothing about the others
		o.pass(time.Minute)
		o.wantFailing(o.agents[1], true)
		o.test(o.agents[2])
		o.pass(time.Minute)
		o.wantFailing(o.agents[1], false)
	})
}

func TestRefusal_isNoPauseAndNoOutage(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusBadGateway} {
		inOffice(t, 1, func(o *office) {
			o.setStatus(status)
			o.test(o.agents[0])
			o.want(time.Minute)
			if refused := o.agents[0].allNotifiers()[0].refusal.String(); refused != "" {
				t.Errorf("the status %d is the refusal %q", status, refused)
			}
		})
	}
}

func TestRefusal_endsWithItsChannel(t *testing.T) {
	inOffice(t, 1, func(o *office) {
		d := o.agents[0]
		o.setStatus(http.StatusGone)
		o.test(d)
		d.Set(Settings{Removed: config.IDs(o.chat)})
		d.Set(Settings{Targets: o.chat})
		o.wantFailing(d, false)
	})
}
