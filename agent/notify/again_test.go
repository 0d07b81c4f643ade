package notify_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/sim"
)

// The service may have delivered the crash, although the attempt failed and a maintenance has replaced it.
func TestAgain_crashBeforeMaintenance(t *testing.T) {
	withHealthPhone(t, 3, func(w *sim.World, p *sim.Service) {
		w.SetService(p.Name, sim.FailsAfterDelivery)
		crashBriefly(w, "n3")
		if first := p.TakeSome(soon)[0]; first.Title != "n3 rebooted unexpectedly" || first.Again {
			t.Errorf("the first message is %+v, want the crash without Again", first.Message)
		}
		w.Maintain("n3", 30*time.Second)
		w.Hang("n3")
		w.SetService(p.Name, sim.Accepts)
		p.TakeSome(50 * time.Second)
		w.Resume("n3")
		if all := p.Want(time.Minute, "n1: n3 rebooted unexpectedly / *"); !all[0].Again {
			t.Error("the second message about the crash doesn't say that it may be a repeat")
		}
	})
}

// The sender of an alarm dies while the service is slow to confirm its end.
func TestAgain_endOfALostSender(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 1, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		w.Kill("t1")
		p.Want(time.Minute, "n1: t1 is offline / *")
		w.SetService(p.Name, sim.IsSlow)
		w.Start("t1")
		p.Want(soon, "n1: t1 is back *")
		w.SetService(p.Name, sim.Accepts)
		w.Stop("n1", awa.StopReboot)
		if all := p.Want(time.Minute, "n*: t1 is back *"); !all[0].Again {
			t.Error("the second end doesn't say that it may be a repeat")
		}
	})
}

// As in TestAgain_crashBeforeMaintenance, but people are told of the maintenance before the crash is tried again.
func TestAgain_crashAfterMaintenanceWasSent(t *testing.T) {
	withHealthPhone(t, 3, func(w *sim.World, p *sim.Service) {
		w.SetService(p.Name, sim.FailsAfterDelivery)
		crashBriefly(w, "n3")
		p.TakeSome(soon)
		w.Hang("n3")
		w.Maintain("n3", time.Hour)
		w.Advance(soon)
		w.SetService(p.Name, sim.Accepts)
		p.TakeSome(3 * time.Minute)
		w.Maintain("n3", 0)
		w.Resume("n3")
		if all := p.Want(time.Minute, "n1: n3 rebooted unexpectedly / *"); !all[0].Again {
			t.Error("the second message about the crash has Again false, want true")
		}
	})
}

// On patch night, an agent restarts, and soon after that the next one dies.
func TestAgain_notAfterOwnRestart(t *testing.T) {
	for pause := 7 * time.Second; pause < 20*time.Second; pause += 4 * time.Second {
		withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
			w.PowerOff("p1")
			p.Want(2*time.Minute, "n1: p1 is offline / *")
			w.Stop("n1", awa.StopRestart)
			w.Start("n1")
			p.Want(pause)
			w.PowerOff("n2")
			if got := p.Want(2*time.Minute, "n*: n2 is offline / *"); len(got[0].Events) != 1 {
				t.Errorf("the events are %+v, want only the death of n2", got[0].Events)
			}
		})
	}
}

// The others wait for an agent that says that it is sending. So it must not say that while it shuts down.
func TestCanceledAttemptEnds(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		sender := w.Dispatcher("n1")
		isSending := func() bool {
			var self awa.Self
			sender.Describe(&self)
			return self.Channels[0].State == awa.ChannelSending
		}
		w.SetService("phone", sim.IsSlow, "n1")
		w.PowerOff("n3")
		p.Want(soon, "n1: n3 is offline*")
		if !isSending() {
			t.Fatal("n1 doesn't wait for the service's answer")
		}
		w.Stop("n1", awa.StopReboot)
		w.Advance(time.Second)
		if isSending() {
			t.Error("n1 says that it is sending after its attempt was canceled")
		}
	})
}
