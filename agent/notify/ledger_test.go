package notify_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

// Stories in which an agent doesn't know what another one has sent.

// wantEnded checks that the last message that names a node, as a change or as open, ends its alarm.
func wantEnded(t *testing.T, all []sim.Arrival, node string) {
	t.Helper()
	for _, a := range slices.Backward(all) {
		for _, e := range slices.Concat(a.Open, a.Events) {
			if e.Node != node {
				continue
			}
			if e.Severity != awa.SeverityOK {
				t.Errorf("the last message about %s has %q, want an end: %s", node, sim.EventsText(e), a)
			}
			return
		}
	}
	t.Errorf("no message is about %s, want an end", node)
}

// n2 knows only of the first alarm. People have been told of its end, so they need another.
func TestOutOfTouch_problemReturnsAfterAnUnknownEnd(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"}, "n1", "n2")
		w.Begin()
		w.SetCheck("n3", awa.CheckCritical)
		p.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).Headline("n3")+" / *")
		w.Stop("n2", awa.StopReboot)
		w.SetCheck("n3", awa.CheckOK)
		p.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).End("n3")+" *")
		w.Stop("n1", awa.StopReboot)
		w.SetCheck("n3", awa.CheckCritical)
		w.Start("n2")
		p.Want(time.Minute, "n2: "+say.Check("raid", awa.CheckCritical).Headline("n3")+" / *")
	})
}

// n2 can't learn that n1 has ended the alarm, but sees that the problem is over.
func TestOutOfTouch_endedAlarmIsNotNamedAsOpen(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
		w.MakeTemporary("n2") // so that n1 has nothing to say about the path
		w.Begin()
		w.SetCheck("n3", awa.CheckCritical)
		script.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).Headline("n3")+" / *")
		w.Block("n2", "n1", true)
		w.SetCheck("n3", awa.CheckOK)
		all := script.Want(time.Minute, "n1: "+say.Check("raid", awa.CheckCritical).End("n3")+" *",
			"n2: "+say.Unreachable.From("n2").Headline("n1")+" / *")
		wantEnded(t, all, "n3")
	})
}

// Behind a cut line, n2 names an alarm as open that n1 has ended. Its attempts seem to fail, but they arrive.
func TestOutOfTouch_alarmInAFailedAttemptEndsAgain(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 2}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
		w.Label("site", "b", "n2", "p2")
		w.Begin()
		w.PowerOff("p1")
		script.Want(time.Minute, "n1: "+say.Offline("p1")+" / *")
		w.SetService(script.Name, sim.FailsAfterDelivery, "n2")
		w.CutSites(true)
		w.PowerOn("p1")
		w.Advance(2 * time.Minute)
		w.CutSites(false)
		w.SetService(script.Name, sim.Accepts)
		wantEnded(t, script.Take(5*time.Minute), "p1")
	})
}

// Behind a cut line, n2 names an alarm as open that n1 has ended. It loses power before the script returns.
func TestOutOfTouch_alarmInAnInterruptedAttemptEndsAgain(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Pings: 2}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
		w.Label("site", "b", "n2", "p2")
		w.Begin()
		w.PowerOff("p1")
		script.Want(time.Minute, "n1: "+say.Offline("p1")+" / *")
		w.SetService(script.Name, sim.IsMissing, "n2")
		w.CutSites(true)
		w.PowerOn("p1")
		w.Advance(2 * time.Minute)
		w.SetService(script.Name, sim.IsSlow, "n2")
		w.Advance(18 * time.Second)
		w.PowerOff("n2")
		w.CutSites(false)
		w.SetService(script.Name, sim.Accepts)
		w.PowerOn("n2")
		wantEnded(t, script.Take(5*time.Minute), "p1")
	})
}

// A message of n2 waits for its link, and names an alarm as open that n1 ends meanwhile.
func TestOutOfTouch_alarmInALateMessageEndsAgain(t *testing.T) {
	for delay := 2 * time.Second; delay <= 14*time.Second; delay += 2 * time.Second {
		sim.Run(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World) {
			script := w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2")
			w.Begin()
			w.PowerOff("p1")
			script.Want(time.Minute, "n1: "+say.Offline("p1")+" / *")
			w.SetLink("n2", false)
			w.Advance(delay)
			w.PowerOn("p1")
			w.Advance(15 * time.Second)
			w.SetLink("n2", true)
			wantEnded(t, script.Take(2*time.Minute), "p1")
		})
	}
}

// No agent can fetch the ledger of an outbound-only one, so none learns that it has named an alarm after its end.
func TestOutboundOnlyAgentEndsWhatItHasRepeated(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4, OutboundOnly: 1, Pings: 2}, func(w *sim.World) {
		w.Label("site", "a", "n1", "p1")
		w.Label("site", "b", "n2", "n3", "n4", "p2")
		w.AddChannel(sim.Channel{Name: "script", IsScript: true}, "n1", "n2", "n4")
		w.Judge()
		w.Begin()
		w.CutSites(true)
		w.PowerOff("p1") // both sides raise it
		w.Advance(2 * time.Minute)
		w.Block("n4", "n2", true)
		w.PowerOn("p1") // n1 ends it between the next two messages
		w.Advance(20 * time.Second)
		w.PowerOff("p2") // n2 and later n4 send that, and name p1 as open
		w.Advance(2 * time.Minute)
		w.Block("n4", "n2", false)
		w.CutSites(false)
		w.PowerOn("p2")
		w.Finish()
	})
}

// The hub knows nothing of the alarms about it, so only scripts hear of its reboot. That must not end those alarms.
func TestOutboundOnlyAgentsEndTheirAlarmsAfterARebootOfTheHub(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, OutboundOnly: 2}, func(w *sim.World, p *sim.Service) {
		offline, back := say.Offline("n1")+" / *", say.Back("n1")+"* / *"
		w.Advance(time.Minute)
		w.PowerOff("n1")
		p.Want(time.Minute, "n*: "+offline, "n*: "+offline)
		w.PowerOn("n1")
		p.Want(time.Minute, "n*: "+back, "n*: "+back)
		w.PowerOff("n1") // the next recovery must now last for minutes
		p.Want(time.Minute, "n*: "+offline, "n*: "+offline)
		w.PowerOn("n1")
		w.Advance(time.Minute)
		w.Stop("n1", awa.StopReboot)
		w.PowerOff("n1")
		w.Advance(10 * time.Second)
		w.PowerOn("n1")
		stable := "n*: " + say.Of(diagnosis.Flapping).End("n1") + "*"
		p.Want(10*time.Minute, stable, stable)
	})
}

// The service may have delivered the crash, although the attempt failed and a maintenance has replaced it.
func TestAgain_crashBeforeMaintenance(t *testing.T) {
	withHealthPhone(t, 3, func(w *sim.World, p *sim.Service) {
		w.SetService(p.Name, sim.FailsAfterDelivery)
		crashBriefly(w, "n3")
		if first := p.TakeSome(soon)[0]; first.Title != say.Crashed.Headline("n3") || first.Again {
			t.Errorf("the first message is %+v, want the crash without Again", first.Message)
		}
		w.Maintain("n3", 30*time.Second)
		w.Hang("n3")
		w.SetService(p.Name, sim.Accepts)
		p.TakeSome(50 * time.Second)
		w.Resume("n3")
		if all := p.Want(time.Minute, "n1: "+say.Crashed.Headline("n3")+" / *"); !all[0].Again {
			t.Error("the second message about the crash doesn't say that it may be a repeat")
		}
	})
}

// The sender of an alarm dies while the service is slow to confirm its end.
func TestAgain_endOfALostSender(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 1, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		w.Kill("t1")
		p.Want(time.Minute, "n1: "+say.Offline("t1")+" / *")
		w.SetService(p.Name, sim.IsSlow)
		w.Start("t1")
		p.Want(soon, "n1: "+say.Back("t1")+" *")
		w.SetService(p.Name, sim.Accepts)
		w.Stop("n1", awa.StopReboot)
		if all := p.Want(time.Minute, "n*: "+say.Back("t1")+" *"); !all[0].Again {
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
		if all := p.Want(time.Minute, "n1: "+say.Crashed.Headline("n3")+" / *"); !all[0].Again {
			t.Error("the second message about the crash has Again false, want true")
		}
	})
}

// On patch night, an agent restarts, and soon after that the next one dies.
func TestAgain_notAfterOwnRestart(t *testing.T) {
	for pause := 7 * time.Second; pause < 20*time.Second; pause += 4 * time.Second {
		withPhone(t, sim.Options{Agents: 3, Pings: 1}, func(w *sim.World, p *sim.Service) {
			w.PowerOff("p1")
			p.Want(2*time.Minute, "n1: "+say.Offline("p1")+" / *")
			w.Stop("n1", awa.StopRestart)
			w.Start("n1")
			p.Want(pause)
			w.PowerOff("n2")
			if got := p.Want(2*time.Minute, "n*: "+say.Offline("n2")+" / *"); len(got[0].Events) != 1 {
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
		p.Want(soon, "n1: "+say.Offline("n3")+"*")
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

// pair is the dispatchers of n1 and n2, whose sweeps a test makes by hand. It is also their channel, and a disk that
// keeps nothing.
type pair struct {
	agents map[string]*notify.Dispatcher
	sent   []string
}

func newPair(t *testing.T) *pair {
	p := &pair{agents: map[string]*notify.Dispatcher{}}
	for name, other := range map[string]string{"n1": "n2", "n2": "n1"} {
		fetch := func(_ context.Context, _, channel string) ([]byte, error) {
			ledger, _ := p.agents[other].EncodedLedger(channel)
			return ledger, nil
		}
		log := slog.New(slog.DiscardHandler)
		d := notify.NewDispatcher(notify.Agent{UID: name, Store: p, Fetch: fetch, Clock: time.Now, Log: log})
		d.SetChannels([]notify.Channel{{ID: "phone", To: p}})
		p.agents[name] = d
		go d.Run(t.Context())
	}
	return p
}

func (*pair) Notified(string) ([]byte, error)   { return nil, nil }
func (*pair) SaveNotified(string, []byte) error { return nil }
func (*pair) Check() error                      { return nil }

func (p *pair) Deliver(_ context.Context, m notify.Message) error {
	p.sent = append(p.sent, m.Agent+": "+m.Title)
	return nil
}

// endSweep hands an agent the result of a sweep with a verdict on db1, and lets a second pass.
func (p *pair) endSweep(agent, leader string, began time.Time, verdict awa.Verdict) {
	st := awa.ClusterStatus{Agent: agent, Leader: leader, SweptAt: began}
	for i, name := range []string{"n1", "n2"} {
		self := &awa.Self{UID: name, Leader: leader}
		p.agents[name].Describe(self)
		node := awa.Node{ID: uint64(i + 1), Name: name, UID: name}
		st.Nodes = append(st.Nodes, awa.NodeStatus{Node: node, Verdict: awa.Online, Self: self})
	}
	st.Nodes = append(st.Nodes, awa.NodeStatus{Node: awa.Node{ID: 3, Name: "db1"}.WithPing(), Verdict: verdict})
	p.agents[agent].AddSweep(notify.Sweep{Status: st, Findings: diagnosis.Diagnose(st, time.Now()), Interval: time.Second})
	synctest.Wait()
	<-time.After(time.Second)
}

// During one slow sweep of n2, which has become the leader, a node returns and n1 ends its alarm.
func TestSlowSweep_doesNotRaiseAnEndedAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		for _, leader := range []string{"n1", "n1", "n1", "n1", "n2"} {
			p.endSweep("n1", leader, time.Now(), awa.Offline)
			p.endSweep("n2", leader, time.Now(), awa.Offline)
		}
		began := time.Now()
		for range 6 {
			p.endSweep("n1", "n2", time.Now(), awa.Online)
		}
		p.endSweep("n2", "n2", began, awa.Offline)
		p.endSweep("n2", "n2", time.Now(), awa.Online)
		if want := []string{"n1: " + say.Offline("db1"), "n1: " + say.Back("db1")}; !slices.Equal(p.sent, want) {
			t.Errorf("the phone got %q, want %q", p.sent, want)
		}
	})
}

// The others have reported n4, so it would keep quiet about the partition if its own alarm had not got out.
func TestOutOfTouch_partitionAlarmThatMayHaveArrivedEnds(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		w.Label("site", "b", "n4")
		w.AddChannel(sim.Channel{Name: "phone"})
		w.Judge()
		w.Begin()
		w.PowerOff("n4")
		w.Advance(time.Minute)
		w.SetService("phone", sim.FailsAfterDelivery)
		w.CutSites(true)
		w.PowerOn("n4")
		w.Advance(2 * time.Minute)
		w.CutSites(false)
		w.Advance(10 * time.Second)
		w.SetService("phone", sim.Accepts)
		w.Finish()
	})
}

// The service answers only n3 in time, so the alarm about n3 may have arrived too.
func TestOutOfTouch_unconfirmedAlarmOfTheMajorityEnds(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.Label("site", "b", "n3")
		w.SetService("phone", sim.Hangs, "n1", "n2")
		w.CutSites(true)
		p.Want(time.Minute, "n3: *")
		w.CutSites(false)
		w.SetService("phone", sim.Accepts)
		endsAlarm := func(a sim.Arrival) bool { return strings.Contains(sim.EventsText(a.Events...), "n3 online") }
		if got := p.Take(5 * time.Minute); !slices.ContainsFunc(got, endsAlarm) {
			t.Errorf("the phone got %v, want the end of the alarm about n3", got)
		}
	})
}

// A service that n1 reaches can deliver a message and still report an error, for example through a gateway that gives up.
func TestOutOfTouch_failedAlarmOfTheMajorityEnds(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Label("site", "b", "n3")
		w.AddChannel(sim.Channel{Name: "chat"})
		w.Judge()
		w.Begin()
		w.SetService("chat", sim.FailsAfterDelivery, "n1", "n2")
		w.CutSites(true)
		w.Advance(2 * time.Minute)
		w.CutSites(false)
		w.Advance(10 * time.Second)
		w.SetService("chat", sim.Accepts)
		w.Finish()
	})
}

// n3 restarts before the service has confirmed its alarm about the other site.
func TestOutOfTouch_interruptedAlarmEnds(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		w.Label("site", "b", "n3")
		w.AddChannel(sim.Channel{Name: "chat"})
		w.Judge()
		w.Begin()
		w.SetService("chat", sim.IsSlow, "n3")
		w.CutSites(true)
		w.Advance(35 * time.Second)
		w.Kill("n3")
		w.CutSites(false)
		w.SetService("chat", sim.Accepts)
		w.Start("n3")
		w.Finish()
	})
}

// n2 reboots while it is cut off, so it can't know of n1's alarm, and n1 would never learn that n2 has ended it.
func TestOutOfTouch_ownRebootEndsNoAlarm(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 2}, func(w *sim.World) {
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true})
		w.Judge()
		w.Begin()
		setPathBlocked(w, "n1", "n2", true)
		w.Advance(time.Minute)
		w.PowerOff("n2")
		w.Advance(45 * time.Second)
		w.PowerOn("n2")
		w.Advance(2 * time.Minute)
		w.PowerOff("n2")
		var last notify.Event
		for _, m := range script.TakeAll(5 * time.Minute) {
			for _, e := range m.Events {
				if e.Node == "n2" && e.Code == "" {
					last = e
				}
			}
		}
		if last.Verdict != awa.Offline {
			t.Errorf("the last event about n2 is %q, want it offline", sim.EventsText(last))
		}
		setPathBlocked(w, "n1", "n2", false)
		w.PowerOn("n2")
		w.Finish()
	})
}
