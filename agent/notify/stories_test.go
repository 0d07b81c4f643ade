package notify

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// phone is a service whose messages a test reads.
type phone struct {
	*service
	w *world
}

// newPhone is like addService, but returns a phone.
func (w *world) newPhone(s service, holders ...*server) phone {
	s.name = fmt.Sprint("phone", len(w.services)+1)
	return phone{w.addService(&s, holders...), w}
}

// withPhone runs a test in a world whose agents all have one notify URL.
func withPhone(t *testing.T, agents, agentless int, test func(w *world, p phone)) {
	withWorld(t, agents, agentless, func(w *world) {
		p := w.newPhone(service{})
		w.begin()
		test(w, p)
	})
}

// want advances the clock, and compares the messages since the last call. A pattern is
// "SENDER: TITLE / LINE / LINE", in which * is any text. It returns the messages.
func (p phone) want(within time.Duration, patterns ...string) []arrival {
	p.w.t.Helper()
	p.w.advance(within)
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	all := slices.DeleteFunc(p.inbox, func(d arrival) bool { return d.Title == "" && !p.isScript })
	p.inbox = nil
	var got []string
	for _, d := range all {
		got = append(got, d.Agent+": "+d.Title+" / "+strings.ReplaceAll(d.Body, "\n", " / "))
	}
	fits := func(text, pattern string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(text)
	}
	if !slices.EqualFunc(got, patterns, fits) {
		p.w.t.Fatalf("the messages are\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(patterns, "\n\t"))
	}
	return all
}

// soon is the time in which the agent on duty sends a change.
const soon = 20 * time.Second

func TestAlarm_andItsEnd(t *testing.T) {
	withPhone(t, 5, 0, func(w *world, p phone) {
		w.kill(w.named("n4"))
		p.want(4*time.Minute+20*time.Second, "n1: n4 is offline / Server up, agent not running. Since 00:00. / "+
			"On n4, run journalctl -u awa-agent -e, then systemctl start awa-agent / "+
			"On n1, silence it with awa-agent node maintain n4 --until-online / 4 of 5 online.")
		w.start(w.named("n4"))
		p.want(5*time.Minute, "n1: n4 is back after 4 min / All 5 online.")
		w.hang(w.named("n4"))
		p.want(soon, "n1: n4 is offline / Agent accepts connections but doesn't reply. * then run systemctl restart awa-agent / *")
	})
}

func TestAlarm_twoOfThreeLosePower(t *testing.T) {
	withPhone(t, 3, 0, func(w *world, p phone) {
		w.powerOff(w.named("n1"))
		w.powerOff(w.named("n2"))
		p.want(4*time.Minute+20*time.Second, "n3: n1 and n2 are offline / No answer, though n3 itself may be cut off. * / "+
			"Check the network of n3, then the power of n1 and n2. / Node list is read-only: 2 of 3 voters * / 1 of 3 online.")
		w.powerOn(w.named("n1"))
		w.powerOn(w.named("n2"))
		p.want(2*time.Minute,
			"n3: n1 and n2 are back after 4 min / Node list is writable again after 4 min. / All 3 online.")
	})
	withPhone(t, 3, 1, func(w *world, p phone) { // a router answers, and the second server dies later
		w.powerOff(w.named("n1"))
		p.want(80*time.Second, "n3: n1 is offline / No answer, confirmed by 1 other agent. *")
		w.powerOff(w.named("n3"))
		p.want(time.Minute, "n2: n3 is offline / No answer. * / Still open: n1 is offline: no answer*. / 2 of 4 online.")
	})
}

func TestAlarm_uplinkLost(t *testing.T) {
	withWorld(t, 1, 30, func(w *world) {
		p := w.newPhone(service{})
		w.begin()
		n1 := w.named("n1")
		for _, outage := range []time.Duration{95, 100, 105, 110} { // the link returns in each phase of an attempt
			w.setLink(n1, false)
			p.want(outage * time.Second)
			w.setLink(n1, true)
			p.want(11*time.Minute, "n1: n1 was cut off for 1 min / It reached nothing from 00:* to 00:*. / "+
				"Check the network of n1 if this happens again. / All 31 online.")
		}
		w.setLink(n1, false)
		w.powerOff(w.named("t7"))
		p.want(20 * time.Minute)
		w.setLink(n1, true)
		p.want(40*time.Second, "n1: t7 is offline / * / n1 was cut off for * min: it reached nothing from *. / 30 of 31 online.")
	})
}

// An agent that reaches the service and nothing else says so, and doesn't call nodes back that were never away.
func TestAlarm_cutOffFromNodes(t *testing.T) {
	withPhone(t, 1, 30, func(w *world, p phone) {
		cut := func(blocked bool) {
			for _, s := range w.servers[1:] {
				w.block(w.named("n1"), s, blocked)
			}
		}
		cut(true)
		p.want(90*time.Second, "n1: n1 can't reach any of the other 30 nodes / It may be cut off. * / "+
			"Check the network of n1 first. / *")
		cut(false)
		p.want(time.Minute, "n1: n1 can reach all 30 other nodes again after 1 min / All 31 online.")
	})
}

func TestAlarm_flapsThenDies(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		t1 := w.named("t1")
		blink := func(times int) {
			for range times {
				w.kill(t1)
				w.advance(15 * time.Second)
				w.start(t1)
				w.advance(15 * time.Second)
			}
		}
		blink(3)
		alarm, end := "n1: t1 is offline / *", "n1: t1 is back after *"
		p.want(0, alarm, end, alarm, end, alarm, "n1: t1 keeps going offline / 6 changes in 10 min, online now. / *")
		blink(5)
		p.want(0)
		w.powerOff(t1)
		p.want(50*time.Second, "n1: t1 is offline / No answer, confirmed by 2 other agents, after 17 changes in 10 min. *")
		w.powerOn(t1)
		p.want(time.Minute, "n1: t1 keeps going offline / *")
		p.want(5*time.Minute, "n1: t1 has been stable for 5 min / All 4 online.")
	})
}

func TestAlarm_checkFlaps(t *testing.T) {
	withPhone(t, 2, 0, func(w *world, p phone) {
		n2 := w.named("n2")
		for range 10 {
			w.setCheck(n2, awa.CheckCritical)
			w.advance(15 * time.Second)
			w.setCheck(n2, awa.CheckOK)
			w.advance(15 * time.Second)
		}
		alarm, end := "n1: The raid check on n2 is critical / md0 is critical / Since *",
			"n1: The raid check on n2 is OK again after *"
		p.want(0, alarm, end, alarm, end, alarm, "n1: The raid check on n2 keeps failing / 6 changes in 10 min, OK now. / *")
		w.setCheck(n2, awa.CheckWarning)
		p.want(50*time.Second, "n1: The raid check on n2 has a warning / *")
		w.setCheck(n2, awa.CheckPending) // as after a restart of its agent
		p.want(time.Minute)
	})
}

func TestAlarm_announced(t *testing.T) {
	withWorld(t, 3, 0, func(w *world) {
		p, script := w.newPhone(service{}), w.newPhone(service{isScript: true})
		w.begin()
		n2 := w.named("n2")
		for range 8 {
			w.stop(n2, awa.StopRestart)
			w.advance(12 * time.Second)
			w.start(n2)
			w.advance(12 * time.Second)
		}
		reboot := func(takes time.Duration, messages ...string) {
			w.stop(n2, awa.StopReboot)
			w.powerOff(n2)
			p.want(takes, messages...)
			w.powerOn(n2)
		}
		reboot(14 * time.Minute)
		p.want(time.Minute)
		if got := script.want(0, "n1:  / ")[0]; got.Text != "n2 rebooted" || !got.Events[0].Announced {
			t.Errorf("the script gets %+v", got.Message)
		}
		reboot(15*time.Minute+soon, "n1: n2 hasn't come back from its reboot / No answer for 15 min. * / "+
			"Check the console of n2. / *")
		p.want(time.Minute, "n1: n2 is back after 15 min / *")
		w.powerOff(n2) // and is back between two sweeps
		w.powerOn(n2)
		p.want(time.Minute, "n1: n2 has rebooted, and is online / *")
	})
}

// On a patch night a server returns while another one is rebooting, whose goodbye it has missed.
func TestAlarm_rebootsOverlap(t *testing.T) {
	withPhone(t, 5, 0, func(w *world, p phone) {
		for _, name := range []string{"n1", "n2"} {
			w.stop(w.named(name), awa.StopReboot)
			w.powerOff(w.named(name))
			p.want(time.Minute)
		}
		w.powerOn(w.named("n1"))
		p.want(13*time.Minute + 50*time.Second)
		p.want(time.Minute, "n*: n2 hasn't come back from its reboot / *")
	})
}

func TestAlarm_backBehindFirewall(t *testing.T) {
	withPhone(t, 3, 0, func(w *world, p phone) {
		n3 := w.named("n3")
		w.stop(n3, awa.StopReboot)
		w.powerOff(n3)
		w.block(w.named("n1"), n3, true)
		w.block(w.named("n2"), n3, true)
		p.want(time.Minute)
		w.powerOn(n3)
		p.want(3*time.Minute, "n1: n3 is up but unreachable / Port 25483 is blocked. * / On n3, run awa-agent doctor, *")
	})
}

func TestAlarm_rack(t *testing.T) {
	withWorld(t, 3, 40, func(w *world) {
		rack := w.servers[3:]
		for _, s := range rack {
			s.node.Labels = map[string]string{"rack": "r7"}
		}
		p := w.newPhone(service{})
		w.begin()
		for i, s := range rack {
			w.powerOff(s)
			w.advance(time.Duration(i%8/7) * time.Second)
		}
		p.want(9*time.Minute+20*time.Second, "n1: All 40 nodes of rack=r7 are offline / No answer, * / Nodes: t1-t40. / "+
			"Check what they share: power, switch, uplink. / 3 of 43 online.")
		for _, s := range rack[1:] {
			w.powerOn(s)
		}
		p.want(time.Minute, "n1: t2-t40 are back after 9 min / Still open: t1 is offline: no answer, *. / 42 of 43 online.")
	})
}

// The worst problem is the title, and what doesn't fit is counted.
func TestAlarm_worstFirst(t *testing.T) {
	withPhone(t, 7, 1, func(w *world, p phone) {
		w.setCheck(w.named("n2"), awa.CheckWarning)
		w.setCheck(w.named("n3"), awa.CheckUnknown)
		w.setCheck(w.named("n4"), awa.CheckUnknown)
		w.setCheck(w.named("n7"), awa.CheckCritical)
		w.change("a disk is full", func() { w.named("n5").diskFull = true })
		p.want(time.Minute, "n1: The raid check on n7 is critical / md0 is critical / Since 00:00. / Disk of n5 is full / "+
			"Free disk space. / The raid checks on n3 and n4 are unknown: md0 is unknown / "+
			"1 more problem. On n1, see all with check_awa -v / All 8 online.")
	})
}

func TestAlarm_channelsOnSomeAgents(t *testing.T) {
	withWorld(t, 5, 1, func(w *world) {
		chat, pager := w.newPhone(service{}), w.newPhone(service{}, w.named("n4"), w.named("n5"))
		w.begin()
		w.powerOff(w.named("t1"))
		chat.want(soon, "n1: t1 is offline / *")
		pager.want(time.Minute, "n4: t1 is offline / *")
		w.powerOff(w.named("n4"))
		pager.want(2*time.Minute, "n5: n4 is offline / * / Still open: t1 is offline: *")
		var self awa.Self
		w.named("n5").agent.dispatcher.Describe(&self)
		if self.Channels[0].Others != 4 || self.Channels[1].Others != 1 {
			t.Errorf("n5 says that its channels are %+v", self.Channels)
		}
	})
}

// A problem that only a standby agent sees is sent once and ended by that agent.
func TestAlarm_seenByOthers(t *testing.T) {
	withPhone(t, 7, 1, func(w *world, p phone) {
		cut := func(blocked bool) {
			for _, s := range w.servers[1:3] { // two of the three that probe it
				w.block(s, w.named("t1"), blocked)
			}
		}
		cut(true)
		p.want(45*time.Second, "n2: n2 can't reach t1 / * / Check routes and firewalls between n2 and t1. * / *")
		p.want(5 * time.Minute)
		cut(false)
		p.want(2*time.Minute, "n2: n2 can reach t1 again after 5 min / *")
	})
}

// Two standby agents can find the same problem at different times. If the later one is first in line, both of their waits
// could end together.
func TestAlarm_seenByOthers_atDifferentTimes(t *testing.T) {
	for delay := 6 * time.Second; delay <= 18*time.Second; delay += 2 * time.Second {
		withPhone(t, 6, 0, func(w *world, p phone) {
			w.block(w.named("n3"), w.named("n6"), true)
			w.advance(delay)
			w.block(w.named("n2"), w.named("n6"), true)
			p.want(time.Minute-delay, "n*: n* can't reach n6 / *")
		})
	}
}

func TestAlarm_clock(t *testing.T) {
	withPhone(t, 3, 0, func(w *world, p phone) {
		w.change("a clock jumps", func() { w.named("n2").skew = 90 * time.Second })
		p.want(2*time.Minute, "n1: The clocks of n1 and n2 differ / * / On n1 and n2, run timedatectl set-ntp true / *")
	})
}

func TestReminder(t *testing.T) {
	withWorld(t, 3, 1, func(w *world) {
		p := w.newPhone(service{options: options{repeat: 4 * time.Minute}})
		w.begin()
		w.powerOff(w.named("t1"))
		p.want(3*time.Minute, "n1: t1 is offline / *")
		w.setCheck(w.named("n2"), awa.CheckWarning)
		p.want(soon, "n1: The raid check on n2 * / Still open: t1 is offline: *")
		reminder := p.want(time.Minute, "n1: t1 is still offline after 4 min / * / "+
			"The raid check on n2 has a warning: *")[0]
		if len(reminder.Events) != 0 || len(reminder.Open) != 2 || time.Duration(reminder.Repeat) != 4*time.Minute {
			t.Errorf("the script would get %+v", reminder.Message)
		}
		w.advance(time.Minute) // so that the others know of the reminder
		w.powerOff(w.named("n1"))
		p.want(4*time.Minute, "n3: n1 is offline / *", "n3: n1 and t1 are still offline / *")
	})
}

func TestAfter(t *testing.T) {
	withWorld(t, 3, 2, func(w *world) {
		p := w.newPhone(service{options: options{after: 2 * time.Minute}})
		w.begin()
		w.powerOff(w.named("t1"))
		p.want(100 * time.Second)
		w.powerOn(w.named("t1"))
		w.powerOff(w.named("t2"))
		p.want(100 * time.Second)
		w.kill(w.named("n1")) // a new agent on duty doesn't count from the start
		p.want(40*time.Second, "n3: t2 is offline / *")
		w.start(w.named("n1"))
		w.powerOn(w.named("t2"))
		p.want(5*time.Minute, "n3: t2 is back after 2 min / *")
	})
}

func TestFailure_newProblemIsTriedAtOnce(t *testing.T) {
	withPhone(t, 3, 2, func(w *world, p phone) {
		w.setBehavior(p.service, refuses)
		w.powerOff(w.named("t1"))
		p.want(time.Hour)
		if p.attempts < 15 || p.attempts > 20 || w.named("n1").agent.dispatcher.Trouble() != "refused" {
			t.Errorf("%d attempts, and the trouble is %q", p.attempts, w.named("n1").agent.dispatcher.Trouble())
		}
		w.setBehavior(p.service, accepts)
		w.kill(w.named("t2"))
		all := p.inboxAfter(soon)
		if text := eventsText(all[len(all)-1].Open); text != "t1 offline, t2 offline" {
			t.Errorf("open are %s", text)
		}
	})
}

// inboxAfter advances the clock, and returns the messages since the last call of want. There must be one.
func (p phone) inboxAfter(d time.Duration) []arrival {
	p.w.advance(d)
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if len(p.inbox) == 0 {
		p.w.t.Fatal("no message has arrived")
	}
	return p.inbox
}

func TestFailure_workingURLIsTold(t *testing.T) {
	withWorld(t, 3, 1, func(w *world) {
		working, broken := w.newPhone(service{}), w.newPhone(service{behavior: refuses})
		w.begin()
		w.powerOff(w.named("t1"))
		working.want(time.Minute, "n1: t1 is offline / *",
			"n1: n1 can't send notifications / * / On n1, run awa-agent doctor --notify / *")
		w.powerOn(w.named("t1"))
		working.want(time.Minute, "n1: t1 is back after * / Still open: n1 can't send notifications. / *")
		w.setBehavior(broken.service, accepts)
		broken.want(6*time.Minute, "n1: t1 was offline for * / All 4 online.")
		working.want(0, "n1: n1 can send notifications again after *")
	})
}

// A script that is missing or fails on the leader is run by the next agent.
func TestFailure_scriptOfTheLeader(t *testing.T) {
	withWorld(t, 3, 1, func(w *world) {
		missing := w.newPhone(service{isScript: true, missingOn: w.named("n1")})
		w.begin()
		w.powerOff(w.named("t1"))
		missing.want(soon, "n2: t1 is offline / *")
	})
	withWorld(t, 3, 1, func(w *world) {
		broken := w.newPhone(service{isScript: true, brokenOn: w.named("n1")})
		w.begin()
		w.powerOff(w.named("t1"))
		if first := broken.inboxAfter(90 * time.Second)[0]; first.Agent != "n2" || first.Title != "t1 is offline" {
			t.Errorf("the first message is %+v", first.Message)
		}
	})
}

// The sender dies a few seconds after a node, which returns meanwhile. Any alarm about that node ends, if the outage
// was long enough for another agent to see it.
func TestTakeover(t *testing.T) {
	for seconds := 6; seconds < 16; seconds++ {
		withPhone(t, 5, 1, func(w *world, p phone) {
			w.kill(w.named("t1"))
			w.advance(time.Duration(seconds) * time.Second)
			w.powerOff(w.named("n1"))
			w.start(w.named("t1"))
			last := map[string]awa.Severity{}
			for _, d := range p.inboxAfter(time.Minute) {
				for _, e := range d.Events {
					last[e.Node] = e.Severity
				}
			}
			if last["n1"] != awa.SeverityCritical || last["t1"] == awa.SeverityCritical {
				t.Errorf("n1 died %d s after t1, and people think: %v", seconds, last)
			}
		})
	}
}

// An agent whose own link flaps doesn't blame the others.
func TestAlarm_ownLinkFlaps(t *testing.T) {
	withPhone(t, 3, 2, func(w *world, p phone) {
		for range 8 {
			w.setLink(w.named("n1"), false)
			w.advance(15 * time.Second)
			w.setLink(w.named("n1"), true)
			w.advance(15 * time.Second)
		}
		for _, d := range p.inboxAfter(time.Minute) {
			blamesOther := func(e Event) bool { return e.Kind == awa.EventFlapping && e.Node != "n1" }
			if slices.ContainsFunc(d.Events, blamesOther) {
				t.Errorf("%s says %q", d.Agent, d.Text)
			}
		}
	})
}

// The duration of an outage survives a restart of the agent.
func TestRestart(t *testing.T) {
	withPhone(t, 1, 2, func(w *world, p phone) {
		w.kill(w.named("t1"))
		p.want(time.Hour, "n1: t1 is offline / *")
		w.stop(w.named("n1"), awa.StopRestart)
		w.start(w.named("n1"))
		p.want(90 * time.Minute)
		w.start(w.named("t1"))
		p.want(soon, "n1: t1 is back after 2 h / *")
	})
}

// An agent that didn't watch a node return states no duration.
func TestRestartOfAll(t *testing.T) {
	withPhone(t, 3, 2, func(w *world, p phone) {
		w.kill(w.named("t1"))
		w.kill(w.named("t2"))
		p.want(time.Minute, "n1: t1 and t2 are offline / *")
		for _, s := range w.agents() {
			w.kill(s)
		}
		w.start(w.named("t2"))
		w.advance(time.Hour)
		for _, s := range w.agents() {
			w.start(s)
		}
		p.want(2*time.Minute, "n*: t2 is back / Still open: t1 is offline: server up, port closed. / 4 of 5 online.")
	})
}

func TestMaintenance(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		t1 := w.named("t1")
		w.maintain(t1, time.Minute)
		w.powerOff(t1)
		p.want(55 * time.Second)
		p.want(soon, "n1: t1 is offline / *")
		w.maintain(t1, time.Hour)
		p.want(time.Minute, "n1: t1 is under maintenance / 3 online, 1 under maintenance.")
		w.powerOn(t1)
		p.want(time.Minute, "n1: t1 is back after 2 min / *")
		w.powerOff(t1)
		p.want(time.Minute)
		w.change("it lasts until t1 is online", func() { t1.node.Maintenance = awa.MaintenanceUntilOnline(time.Now()) })
		p.want(time.Minute)
		w.powerOn(t1)
		p.want(time.Minute, "n1: t1 is back after * min / *")
	})
}

func TestMaintenance_isCountedInAlarms(t *testing.T) {
	withPhone(t, 3, 2, func(w *world, p phone) {
		w.maintain(w.named("t1"), time.Hour)
		w.powerOff(w.named("t2"))
		p.want(time.Minute, "n1: t2 is offline / * / 3 of 4 online, 1 under maintenance.")
	})
}

// However a dead node is edited, its alarm ends with the name and the labels that the receiver knows.
func TestEnd_underTheOldName(t *testing.T) {
	for name, test := range map[string]struct {
		change   func(w *world, s *server)
		messages []string
	}{
		"relabelled": {func(_ *world, s *server) { s.node.Labels, s.running = map[string]string{"ticket": "1"}, true },
			[]string{"n1: old: t1 is back after *"}},
		"renamed": {func(_ *world, s *server) { s.node.Name = "t9" },
			[]string{"n1: old: t9 is offline / * / t1 was renamed. / *"}},
		"removed": {func(_ *world, s *server) { s.listed = false }, []string{"n1: old: t1 was removed from the node list / *"}},
		"cluster renamed": {func(w *world, _ *server) { w.clusterName = "new" },
			[]string{"n1: old: t1 was renamed / *", "n1: new: t1 is offline / *"}},
	} {
		t.Run(name, func(t *testing.T) {
			withWorld(t, 3, 1, func(w *world) {
				t1, p := w.named("t1"), w.newPhone(service{})
				w.clusterName, t1.node.Labels = "old", map[string]string{"role": "db"}
				w.begin()
				w.kill(t1)
				p.want(time.Minute, "n1: old: t1 is offline / *")
				w.change(name, func() { test.change(w, t1) })
				events := p.want(2*time.Minute, test.messages...)[0].Events
				e := events[slices.IndexFunc(events, func(e Event) bool { return e.Severity == awa.SeverityOK })]
				if e.Node != "t1" || e.Labels["role"] != "db" || e.Host != t1.node.Host || e.Before != awa.Offline || e.Lasted == 0 {
					t.Errorf("it ends with %+v", e)
				}
			})
		})
	}
}

// A message has at most MaxEvents events, and the next one has the rest.
func TestAlarm_many(t *testing.T) {
	withPhone(t, 1, 1500, func(w *world, p phone) {
		w.change("all services stop", func() {
			for _, s := range w.servers[1:] {
				s.running = false
			}
		})
		all := p.want(30*time.Second, "n1: t1-t1000 are offline / *", "n1: t1001-t1500 are offline / * / Still open: t1-t1000 *")
		if all[0].More != 500 || len(all[1].Events) != 500 || all[1].OpenMore != 500 {
			t.Errorf("the messages count %d more events, and %d more open problems", all[0].More, all[1].OpenMore)
		}
	})
}

// The open problems that a released version stored are ended, once.
func TestReleased(t *testing.T) {
	withWorld(t, 1, 2, func(w *world) {
		p, n1 := w.newPhone(service{}), w.named("n1")
		n1.disk.SaveNotified(p.name, []byte(`[`+
			`{"at":"1999-12-31T23:00:00Z","event":"offline","node_id":2,"node":"t1","verdict":"offline","severity":"critical"},`+
			`{"at":"1999-12-31T23:00:00Z","event":"offline","node_id":3,"node":"t2","verdict":"offline","severity":"critical"},`+
			`{"at":"1999-12-31T23:00:00Z","event":"raised","node":"n1","code":"CHECK:raid","why":"warning: x",`+
			`"severity":"warning"}]`))
		w.named("t2").running, n1.check = false, awa.CheckWarning
		w.begin()
		p.want(time.Minute, "n1: t1 is back / Still open: t2 is offline: *; The raid check on n1 has a warning: *")
		w.kill(n1)
		w.start(n1)
		p.want(time.Minute)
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
		m := TestMessage(awa.ClusterStatus{Agent: "web1", Nodes: []awa.NodeStatus{c.status}}, at)
		if eventsText(m.Events) != c.events || m.Events == nil || m.Open == nil || !m.Test {
			t.Errorf("%s: the message is %+v", name, m)
		}
	}
}
