package notify_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

func TestAlarm_andItsEnd(t *testing.T) {
	withPhone(t, sim.Options{Agents: 5}, func(w *sim.World, p *sim.Service) {
		w.Kill("n4")
		p.Want(4*time.Minute+20*time.Second, "n1: "+say.Offline("n4")+" / "+say.AgentDown.Sentence()+". Since 00:00 UTC. / "+
			"Address: 10.0.0.4. / "+say.AgentDown.Advice("n4")+" / "+
			"On n1, silence it with awa-agent node maintain n4 --until-online / 4 of 5 online.")
		w.Start("n4")
		p.Want(5*time.Minute, "n1: "+say.Back("n4")+" after 4 min / All 5 online.")
		w.Hang("n4")
		p.Want(soon,
			"n1: "+say.Offline("n4")+" / "+say.Of(diagnosis.Hung).Sentence()+". * then run systemctl restart awa-agent / *")
	})
}

func TestAlarm_twoOfThreeLosePower(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n1")
		w.PowerOff("n2")
		p.Want(4*time.Minute+20*time.Second,
			"n3: "+say.Offline("n1 and n2")+" / "+say.NoAnswer.Sentence()+", though n3 itself may be cut off. * / "+
				"Check the network of n3, then the power of n1 and n2. / "+
				"You can't silence them while the node list is read-only. / *")
		w.PowerOn("n1")
		w.PowerOn("n2")
		p.Want(2*time.Minute,
			"n3: "+say.Back("n1 and n2")+" after 4 min / All 3 online.")
	})
	// A router answers, and the second server dies later.
	withPhone(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World, p *sim.Service) {
		w.PowerOff("n1")
		p.Want(80*time.Second, "n3: "+say.Offline("n1")+" / "+say.NoAnswer.Sentence()+", confirmed by 1 other agent. *")
		w.PowerOff("n3")
		p.Want(time.Minute,
			"n2: "+say.Offline("n3")+" / * / Still open: "+say.NoAnswer.Line("n1")+"*. / 2 of 4 online.")
	})
}

func TestAlarm_uplinkLost(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 1, Ports: 30}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		for _, outage := range []time.Duration{95, 100, 105, 110} { // the link returns in each phase of an attempt
			w.SetLink("n1", false)
			p.Want(outage * time.Second)
			w.SetLink("n1", true)
			p.Want(11*time.Minute, "n1: "+say.CutOff("n1", 30).Past("")+" for 1 min / All 31 online.")
		}
		w.SetLink("n1", false)
		w.PowerOff("t7")
		p.Want(20 * time.Minute)
		w.SetLink("n1", true)
		p.Want(40*time.Second,
			"n1: "+say.Offline("t7")+" / * / n1 couldn't reach * for * min. / 30 of 31 online.")
	})
}

// An agent that reaches the service and nothing else says so, and doesn't call nodes back that were never away.
func TestAlarm_cutOffFromNodes(t *testing.T) {
	withPhone(t, sim.Options{Agents: 1, Ports: 30}, func(w *sim.World, p *sim.Service) {
		cut := func(blocked bool) {
			for _, s := range w.Names()[1:] {
				w.Block("n1", s, blocked)
			}
		}
		cut(true)
		p.Want(90*time.Second, "n1: "+say.CutOff("n1", 30).Headline("")+" / It may be cut off. * / No answer from t1-t30. / *")
		cut(false)
		p.Want(time.Minute, "n1: "+say.CutOff("n1", 30).End("")+" after 1 min / All 31 online.")
	})
}

func TestAlarm_flapsThenDies(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 1, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		blink := func(times int) {
			for range times {
				w.PowerOff("t1")
				w.Advance(15 * time.Second)
				w.PowerOn("t1")
				w.Advance(15 * time.Second)
			}
		}
		blink(3)
		p.Want(0, "n1: "+say.Flapping.Headline("t1")+" / "+say.Flapping.Changes(6).Sentence()+". / *")
		blink(5)
		p.Want(0)
		w.PowerOff("t1")
		p.Want(50*time.Second,
			"n1: "+say.Offline("t1")+" / "+say.NoAnswer.Sentence()+", confirmed by 2 other agents, after 17 changes in 10 min. *")
		w.PowerOn("t1")
		p.Want(time.Minute)
		p.Want(5*time.Minute, "n1: "+say.Flapping.End("t1")+" / All 4 online.")
	})
}

func TestAlarm_checkFlaps(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2}, func(w *sim.World, p *sim.Service) {
		for range 10 {
			w.SetCheck("n2", awa.CheckCritical)
			w.Advance(15 * time.Second)
			w.SetCheck("n2", awa.CheckOK)
			w.Advance(15 * time.Second)
		}
		p.Want(0, "n1: "+say.Check("raid", awa.CheckCritical).Headline("n2")+" / md0 is critical / Since *")
		w.SetCheck("n2", awa.CheckWarning)
		p.Want(4 * time.Minute)
		p.Want(2*time.Minute, "n1: "+say.Check("raid", awa.CheckWarning).Headline("n2")+" / *")
		w.SetCheck("n2", awa.CheckPending) // as after a restart of its agent
		p.Want(time.Minute)
	})
}

func TestAlarm_announced(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		script := w.AddChannel(sim.Channel{Name: "script", IsScript: true})
		w.Begin()
		for range 8 {
			w.Stop("n2", awa.StopRestart)
			w.Advance(12 * time.Second)
			w.Start("n2")
			w.Advance(12 * time.Second)
		}
		reboot := func(takes time.Duration, messages ...string) {
			w.Stop("n2", awa.StopReboot)
			w.PowerOff("n2")
			p.Want(takes, messages...)
			w.PowerOn("n2")
		}
		reboot(14 * time.Minute)
		p.Want(time.Minute)
		if got := script.Want(0, "n1:  / ")[0]; got.Text != "n2 rebooted" || !got.Events[0].Announced {
			t.Errorf("the script gets %+v, want the announced reboot of n2", got.Message)
		}
		reboot(15*time.Minute+soon, "n1: "+say.Of(diagnosis.RebootOverdue).Headline("n2")+" / "+
			say.Of(diagnosis.RebootOverdue).Announced(time.Now(), 15*time.Minute).Sentence()+". * / "+
			say.Of(diagnosis.RebootOverdue).Advice("n2")+". / *")
		p.Want(time.Minute, "n1: "+say.Back("n2")+" after 15 min / *")
		w.PowerOff("n2") // and is back between two sweeps
		w.PowerOn("n2")
		p.Want(time.Minute)
	})
}

// On a patch night a server returns while another one is rebooting, whose goodbye it has missed.
func TestAlarm_rebootsOverlap(t *testing.T) {
	withPhone(t, sim.Options{Agents: 5}, func(w *sim.World, p *sim.Service) {
		for _, name := range []string{"n1", "n2"} {
			w.Stop(name, awa.StopReboot)
			w.PowerOff(name)
			p.Want(time.Minute)
		}
		w.PowerOn("n1")
		p.Want(13*time.Minute + 50*time.Second)
		p.Want(time.Minute, "n*: "+say.Of(diagnosis.RebootOverdue).Headline("n2")+" / *")
	})
}

func TestAlarm_backBehindFirewall(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.Stop("n3", awa.StopReboot)
		w.PowerOff("n3")
		w.Block("n1", "n3", true)
		w.Block("n2", "n3", true)
		p.Want(time.Minute)
		w.PowerOn("n3")
		p.Want(3*time.Minute,
			"n1: "+say.Blocked.Headline("n3")+" / "+say.Blocked.Sentence()+". * / "+say.Blocked.Advice("n3")+"*")
	})
}

func TestAlarm_rack(t *testing.T) {
	testaid.Slow(t)
	sim.Run(t, sim.Options{Agents: 3, Ports: 40}, func(w *sim.World) {
		rack := w.Names()[3:]
		w.Label("rack", "r7", rack...)
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		for i, s := range rack {
			w.PowerOff(s)
			w.Advance(time.Duration(i%8/7) * time.Second)
		}
		p.Want(9*time.Minute+20*time.Second,
			"n1: "+say.Offline("All 40 nodes of rack=r7")+" / "+say.NoAnswer.Sentence()+", * / Nodes: t1-t40. / "+
				"Check what they share: power, switch, uplink. / "+
				"On n1, silence them with awa-agent node maintain --label rack=r7 --until-online / 3 of 43 online.")
		w.PowerOn(rack[1:]...)
		p.Want(70*time.Second,
			"n1: "+say.Back("t2-t40")+" after 9 min / Still open: "+say.NoAnswer.Line("t1")+", *. / 42 of 43 online.")
	})
}

// The worst problem is the title, and what doesn't fit is counted.
func TestAlarm_worstFirst(t *testing.T) {
	withPhone(t, sim.Options{Agents: 7, Ports: 1}, func(w *sim.World, p *sim.Service) {
		w.SetCheck("n2", awa.CheckWarning)
		w.SetCheck("n3", awa.CheckUnknown)
		w.SetCheck("n4", awa.CheckUnknown)
		w.SetCheck("n7", awa.CheckCritical)
		w.FillDisk("n5", true)
		p.Want(time.Minute,
			"n1: "+say.Check("raid", awa.CheckCritical).Headline("n7")+" / md0 is critical / Since 00:00 UTC. / "+
				"* node maintain n7 --only raid --for 1d / "+say.DiskFull.Headline("n5")+" / "+
				"Free disk space. / "+say.Check("raid", awa.CheckUnknown).Headline("n3 and n4")+": md0 is unknown / "+
				"1 more problem. On n1, see all with check_awa -v / All 8 online.")
	})
}

func TestAlarm_channelsOnSomeAgents(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 5, Ports: 1}, func(w *sim.World) {
		chat := w.AddChannel(sim.Channel{Name: "chat"})
		pager := w.AddChannel(sim.Channel{Name: "pager"}, "n4", "n5")
		w.Begin()
		w.PowerOff("t1")
		chat.Want(soon, "n1: "+say.Offline("t1")+" / *")
		pager.Want(time.Minute, "n4: "+say.Offline("t1")+" / *")
		w.PowerOff("n4")
		pager.Want(2*time.Minute, "n5: "+say.Offline("n4")+" / * / Still open: "+say.Offline("t1")+": *")
		var self awa.Self
		w.Dispatcher("n5").Describe(&self)
		if self.Channels[0].Others != 4 || self.Channels[1].Others != 1 {
			t.Errorf("n5 says that its channels are %+v, want 4 others with the first and 1 with the second",
				self.Channels)
		}
	})
}

// A problem that only a standby agent sees is sent once and ended by that agent.
func TestAlarm_seenByOthers(t *testing.T) {
	withPhone(t, sim.Options{Agents: 7, Ports: 1}, func(w *sim.World, p *sim.Service) {
		cut := func(blocked bool) {
			for _, s := range w.Names()[1:3] { // two of the three that probe it
				w.Block(s, "t1", blocked)
			}
		}
		cut(true)
		p.Want(70*time.Second, "n2: "+say.Unreachable.From("n2").Headline("t1")+" / * / "+
			"Check routes and firewalls from n2 to t1. * / *")
		p.Want(5 * time.Minute)
		cut(false)
		p.Want(2*time.Minute, "n2: "+say.Unreachable.From("n2").End("t1")+" after * min / *")
	})
}

// Two standby agents can find the same problem at different times. If the later one is first in line, both of their waits
// could end together.
func TestAlarm_seenByOthers_atDifferentTimes(t *testing.T) {
	for delay := 6 * time.Second; delay <= 18*time.Second; delay += 2 * time.Second {
		withPhone(t, sim.Options{Agents: 6}, func(w *sim.World, p *sim.Service) {
			w.MakeTemporary("n6") // so that only the agents that can't reach it see a problem
			w.Block("n3", "n6", true)
			w.Advance(delay)
			w.Block("n2", "n6", true)
			p.Want(time.Minute-delay, "n*: "+say.Unreachable.From("n*").Headline("n6")+" / *")
		})
	}
}

func TestAlarm_clock(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.SetSkew("n2", 90*time.Second)
		p.Want(2*time.Minute, "n1: "+say.Of(diagnosis.ClockDiffers).From("n1").Headline("n2")+" / * / "+
			say.Of(diagnosis.ClockDiffers).From("n1").Advice("n2")+" / *")
	})
}

func TestReminder(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", Repeat: 4 * time.Minute})
		w.Begin()
		w.PowerOff("t1")
		p.Want(3*time.Minute, "n1: "+say.Offline("t1")+" / *")
		w.SetCheck("n2", awa.CheckWarning)
		p.Want(soon, "n1: "+say.Check("raid", awa.CheckWarning).Headline("n2")+" / * / Still open: "+say.Offline("t1")+": *")
		reminder := p.Want(time.Minute, "n1: "+say.NoAnswer.Still("t1")+" after 4 min / * / "+
			say.Check("raid", awa.CheckWarning).Headline("n2")+": *")[0]
		if len(reminder.Events) != 0 || len(reminder.Open) != 2 || time.Duration(reminder.Repeat) != 4*time.Minute {
			t.Errorf("the script would get %+v, want no events, two open problems and a repeat of 4 min",
				reminder.Message)
		}
		w.Advance(time.Minute) // so that the others know of the reminder
		w.PowerOff("n1")
		p.Want(4*time.Minute, "n3: "+say.Offline("n1")+" / *", "n3: "+say.NoAnswer.Still("n1 and t1")+" / *")
	})
}

func TestAfter(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 3, Ports: 2}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone", After: 2 * time.Minute})
		w.Begin()
		w.PowerOff("t1")
		p.Want(100 * time.Second)
		w.PowerOn("t1")
		w.PowerOff("t2")
		p.Want(100 * time.Second)
		w.Kill("n1") // a new agent on duty doesn't count from the start
		p.Want(40*time.Second, "n3: "+say.Offline("t2")+" / *")
		w.Start("n1")
		w.PowerOn("t2")
		p.Want(5*time.Minute, "n3: "+say.Back("t2")+" after 2 min / *")
	})
}

// The sender dies a few seconds after a node, which returns meanwhile. Any alarm about that node ends, if the outage
// was long enough for another agent to see it.
func TestTakeover(t *testing.T) {
	for seconds := 6; seconds < 22; seconds++ {
		withPhone(t, sim.Options{Agents: 5, Ports: 1, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
			w.Kill("t1")
			w.Advance(time.Duration(seconds) * time.Second)
			w.PowerOff("n1")
			w.Start("t1")
			last := map[string]awa.Severity{}
			for _, d := range p.TakeSome(time.Minute) {
				for _, e := range d.Events {
					last[e.Node] = e.Severity
				}
			}
			if last["n1"] != awa.SeverityCritical || last["t1"] == awa.SeverityCritical {
				t.Errorf("n1 died %d s after t1, and people think: %v; want only n1 critical", seconds, last)
			}
		})
	}
}

// An agent whose own link flaps doesn't blame the others.
func TestAlarm_ownLinkFlaps(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 2}, func(w *sim.World, p *sim.Service) {
		for range 8 {
			w.SetLink("n1", false)
			w.Advance(15 * time.Second)
			w.SetLink("n1", true)
			w.Advance(15 * time.Second)
		}
		for _, d := range p.TakeSome(time.Minute) {
			blamesOther := func(e notify.Event) bool { return e.Kind == awa.EventFlapping && e.Node != "n1" }
			if slices.ContainsFunc(d.Events, blamesOther) {
				t.Errorf("%s says %q, want no node but n1 to flap", d.Agent, d.Text)
			}
		}
	})
}

// The duration of an outage survives a restart of the agent.
func TestRestart(t *testing.T) {
	withPhone(t, sim.Options{Agents: 1, Ports: 2, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		w.Kill("t1")
		p.Want(time.Hour, "n1: "+say.Offline("t1")+" / *")
		w.Stop("n1", awa.StopRestart)
		w.Start("n1")
		p.Want(90 * time.Minute)
		w.Start("t1")
		p.Want(soon, "n1: "+say.Back("t1")+" after 2 h / *")
	})
}

// An agent that didn't watch a node return states no duration.
func TestRestartOfAll(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 2, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		w.Kill("t1")
		w.Kill("t2")
		p.Want(time.Minute, "n1: "+say.Offline("t1 and t2")+" / *")
		for _, s := range w.Names()[:3] {
			w.Kill(s)
		}
		w.Start("t2")
		w.Advance(time.Hour)
		for _, s := range w.Names()[:3] {
			w.Start(s)
		}
		p.Want(2*time.Minute, "n*: "+say.Back("t2")+" / Still open: "+say.PortClosed.Line("t1")+". / 4 of 5 online.")
	})
}

func TestMaintenance(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 1}, func(w *sim.World, p *sim.Service) {
		w.Maintain("t1", time.Minute)
		w.PowerOff("t1")
		p.Want(55 * time.Second)
		p.Want(soon, "n1: "+say.Offline("t1")+" / *")
		w.Maintain("t1", time.Hour)
		p.Want(time.Minute, "n1: t1 is under maintenance / 3 online, 1 under maintenance.")
		w.PowerOn("t1")
		p.Want(time.Minute, "n1: "+say.Back("t1")+" after 2 min / *")
		w.PowerOff("t1")
		p.Want(time.Minute)
		w.MaintainUntilOnline("t1")
		p.Want(time.Minute)
		w.PowerOn("t1")
		p.Want(time.Minute)
	})
}

func TestMaintenance_isCountedInAlarms(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3, Ports: 2}, func(w *sim.World, p *sim.Service) {
		w.Maintain("t1", time.Hour)
		w.PowerOff("t2")
		p.Want(time.Minute, "n1: "+say.Offline("t2")+" / * / 3 of 4 online, 1 under maintenance.")
	})
}

// However a dead node is edited, its alarm ends with the name and the labels that the receiver knows.
func TestEnd_underTheOldName(t *testing.T) {
	for name, test := range map[string]struct {
		change   func(w *sim.World)
		messages []string
	}{
		"relabelled": {func(w *sim.World) {
			w.Label("role", "web", "t1")
			w.Start("t1")
		},
			[]string{"n1: old: " + say.Back("t1") + " after *"}},
		"renamed": {func(w *sim.World) { w.Rename("t1", "t9") },
			[]string{"n1: old: " + say.Offline("t9") + " / * / t1 was renamed. / *"}},
		"removed": {func(w *sim.World) { w.SetListed("t1", false) },
			[]string{"n1: old: t1 was removed from the node list / *"}},
		"cluster renamed": {func(w *sim.World) { w.NameCluster("new") },
			[]string{"n1: old: Open alarms continue under the cluster's new name / *", "n1: new: " + say.Offline("t1") + " / *"}},
	} {
		t.Run(name, func(t *testing.T) {
			sim.Run(t, sim.Options{Agents: 3, Ports: 1, TCPInterval: everySweep}, func(w *sim.World) {
				p := w.AddChannel(sim.Channel{Name: "phone"})
				w.NameCluster("old")
				w.Label("role", "db", "t1")
				w.Begin()
				w.Kill("t1")
				p.Want(time.Minute, "n1: old: "+say.Offline("t1")+" / *")
				test.change(w)
				events := p.Want(2*time.Minute, test.messages...)[0].Events
				e := events[slices.IndexFunc(events, func(e notify.Event) bool { return e.Severity == awa.SeverityOK })]
				if e.Node != "t1" || e.Labels["role"] != "db" || e.Host != "10.0.0.4" || e.Before != awa.Offline ||
					e.Lasted == 0 {
					t.Errorf("the alarm ends with %+v, want its old name, labels, host and verdict, and a duration", e)
				}
			})
		})
	}
}

// A message has at most MaxEvents events, and the next one has the rest.
func TestAlarm_many(t *testing.T) {
	testaid.Slow(t)
	withPhone(t, sim.Options{Agents: 1, Ports: 1500, TCPInterval: everySweep}, func(w *sim.World, p *sim.Service) {
		for _, name := range w.Names()[1:] {
			w.Kill(name)
		}
		all := p.Want(30*time.Second,
			"n1: "+say.Offline("t1-t1000")+" / *", "n1: "+say.Offline("t1001-t1500")+" / * / Still open: t1-t1000 *")
		if all[0].More != 500 || len(all[1].Events) != 500 || all[1].OpenMore != 500 {
			t.Errorf("the messages count %d more events, and %d more open problems; want 500 of each",
				all[0].More, all[1].OpenMore)
		}
	})
}

// The open problems that a released version stored are ended, once.
func TestReleased(t *testing.T) {
	sim.Run(t, sim.Options{Agents: 1, Ports: 2}, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.Ledgers("n1").SaveNotified(p.Name, []byte(`[`+
			`{"at":"1999-12-31T23:00:00Z","event":"offline","node_id":2,"node":"t1","verdict":"offline","severity":"critical"},`+
			`{"at":"1999-12-31T23:00:00Z","event":"offline","node_id":3,"node":"t2","verdict":"offline","severity":"critical"},`+
			`{"at":"1999-12-31T23:00:00Z","event":"raised","node":"n1","code":"CHECK:raid","why":"warning: x",`+
			`"severity":"warning"}]`))
		w.Kill("t2")
		w.SetCheck("n1", awa.CheckWarning)
		w.Begin()
		p.Want(time.Minute, "n1: "+say.Back("t1")+" / Still open: "+say.Offline("t2")+": *; "+
			say.Check("raid", awa.CheckWarning).Headline("n1")+": *")
		w.Kill("n1")
		w.Start("n1")
		p.Want(time.Minute)
	})
}

// A test message has an online event for the agent's own node, but only while that node is healthy.
func TestTestMessage(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for name, c := range map[string]struct {
		status awa.NodeStatus
		events string
	}{
		"online":      {awa.NodeStatus{Verdict: awa.Online}, "web1 online"},
		"offline":     {awa.NodeStatus{Verdict: awa.Offline}, ""},
		"unreachable": {awa.NodeStatus{Verdict: awa.Unreachable}, ""},
		"flapping":    {awa.NodeStatus{Verdict: awa.Online, Flapping: 7}, ""},
		"maintained":  {awa.NodeStatus{Verdict: awa.Online, Node: awa.Node{Maintenance: "2026-01-03T00:00:00Z"}}, ""},
	} {
		c.status.Node.Name = "web1"
		m := notify.TestMessage(awa.ClusterStatus{Agent: "web1", Nodes: []awa.NodeStatus{c.status}}, at)
		if sim.EventsText(m.Events...) != c.events || m.Events == nil || m.Open == nil || !m.Test {
			t.Errorf("%s: TestMessage = %+v, want a test with the events %q and no nil list", name, m, c.events)
		}
	}
}

// Each file of saved changes is told once, even while the warning about an earlier one lasts.
func TestAlarm_changesAreSavedAgain(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		for range 2 {
			w.SaveChanges("n3")
			p.Want(3*time.Minute, "n1: "+say.Of(awa.SetAside).Headline("n3")+" / *")
		}
	})
}

// Three reboots are quiet. The fourth is announced as a loop, which is one alarm for as long as it goes on.
func TestRebootLoop(t *testing.T) {
	for _, agents := range []int{2, 30} {
		withPhone(t, sim.Options{Agents: agents}, func(w *sim.World, p *sim.Service) {
			reboot := func(times int, why awa.StopReason) {
				for range times {
					w.Stop("n2", why)
					w.PowerOff("n2")
					w.Advance(15 * time.Second)
					w.PowerOn("n2")
					w.Advance(15 * time.Second)
				}
			}
			reboot(3, awa.StopReboot)
			p.Want(0)
			reboot(1, awa.StopRebootLoop)
			p.Want(0, "n1: "+say.Of(diagnosis.RebootLoop).Headline("n2")+" / *")
			reboot(8, awa.StopRebootLoop)
			p.Want(0)
			p.Want(10*time.Minute, "n1: n2 *")
		})
	}
}

func TestFilter_countsOnlyItsNodes(t *testing.T) {
	withPhone(t, sim.Options{Agents: 2, Pings: 4}, func(w *sim.World, p *sim.Service) {
		w.Label("customer", "acme", "p1", "p2")
		w.Maintain("p4", time.Hour)
		w.PowerOff("p1", "p3")
		alarm := p.Want(2*time.Minute, "* / 3 of 5 online, 1 under maintenance.")[0]
		customer := targets(t, `[{"url": "ntfy://ntfy.example/acme", "label": "customer=acme"}]`)[0]
		if body := alarm.TextsFor(customer)[0].Body; !strings.HasSuffix(body, "\n1 of 2 online.") {
			t.Errorf("the customer reads %q, want a count of its two nodes", body)
		}
	})
}

// The time that a message names is the one that the recovery waits.
func TestAlarm_namesTheLongestStableTime(t *testing.T) {
	withPhone(t, sim.Options{Agents: 3}, func(w *sim.World, p *sim.Service) {
		w.SetLink("n3", false)
		p.Want(time.Minute, "*")
		w.SetLink("n3", true)
		p.Want(13*time.Minute, "*")
		w.SetLink("n3", false)
		p.Want(time.Minute, "* the alarm ends only after 8 min without it. *")
		w.SetLink("n3", true)
		p.Want(8 * time.Minute)
		p.Want(time.Minute, "*")
	})
}
