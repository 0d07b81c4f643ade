// Package past writes a made-up history into the data directory of a stopped agent, for screenshots, tests and
// measurements of the page. Its events are like those that the agent records.
package past

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Day is 24 hours.
const Day = 24 * time.Hour

// Kind is what happened in an Incident.
type Kind int

// The kinds of incident. The node is offline in all up to Maintenance.
const (
	NoAnswer Kind = iota
	AgentDown
	PortClosed
	Reboot
	Crash
	Maintenance
	CheckWarning
	CheckCritical
	PacketLoss
)

// Incident is a period in which a node was not well.
type Incident struct {
	Node   string
	Kind   Kind
	Ago    time.Duration // when it began
	Lasted time.Duration // 0 if it has not ended
	Check  string        // the name of a local check
	Text   string        // the check's output, or the reason for the maintenance
}

// Flapping returns a year of short outages: every hour for the first node, and every two days for the others. With
// 1,000 nodes, the 90 days that an agent keeps nearly reach events.MaxEvents.
func Flapping(names []string) (all []Incident) {
	for i, name := range names {
		every := 2 * Day
		if i == 0 {
			every = time.Hour
		}
		first := 30*time.Minute + time.Duration(i)*every/time.Duration(len(names))
		for ago := first; ago < 365*Day; ago += every {
			lasted := time.Duration(1+len(all)%20) * time.Minute
			all = append(all, Incident{Node: name, Kind: NoAnswer, Ago: ago, Lasted: lasted})
		}
	}
	return all
}

// Write replaces the events in a data directory with those of a cluster that began age ago. Like the agent, it keeps
// only the events within events.MaxAge and events.MaxEvents.
func Write(dataDir string, age time.Duration, incidents []Incident) error {
	return WriteUntil(time.Now(), dataDir, age, incidents)
}

// WriteUntil is like Write for a past that ends at a given time, so that several agents can share it.
func WriteUntil(now time.Time, dataDir string, age time.Duration, incidents []Incident) (err error) {
	st, err := store.Open(filepath.Join(dataDir, "awa.db"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, st.Close()) }()
	own, _ := st.Agent(st.Meta().UID)
	all := []awa.Event{{At: now.Add(-age), Kind: awa.EventWatching, NodeID: own.ID, Node: own.Name, Why: "for the first time"}}
	nodes := map[string]awa.Node{}
	for _, n := range st.Nodes() {
		nodes[n.Name] = n
		all = append(all, awa.Event{At: now.Add(-age), Kind: awa.EventOnline, NodeID: n.ID, Node: n.Name, Verdict: awa.Online})
	}
	for _, incident := range incidents {
		n, ok := nodes[incident.Node]
		if !ok {
			return fmt.Errorf("%s is not on the node list", incident.Node)
		}
		for _, e := range incident.events(now) {
			e.NodeID = n.ID
			e.Node = n.Name
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b awa.Event) int { return a.At.Compare(b.At) })
	last := linkVerdicts(all)
	all = slices.DeleteFunc(all, func(e awa.Event) bool { return now.Sub(e.At) > events.MaxAge })
	all = all[max(0, len(all)-events.MaxEvents):]
	if err := st.AppendEvents(all, len(all), time.Time{}); err != nil { // the limit drops the real events
		return err
	}
	var sightings []awa.Sighting
	for _, n := range nodes {
		sightings = append(sightings, awa.Sighting{ID: n.ID, UID: n.UID, Verdict: last[n.ID].Verdict, Since: last[n.ID].At})
	}
	return errors.Join(st.Remember(sightings, nil), st.SaveWatched(now))
}

// linkVerdicts sets Before and Lasted in the events that change a verdict. It returns the last of them by node id.
func linkVerdicts(all []awa.Event) map[uint64]awa.Event {
	last := map[uint64]awa.Event{}
	for i := range all {
		e := &all[i]
		if e.Verdict == "" {
			continue
		}
		if before, ok := last[e.NodeID]; ok {
			e.Before = before.Verdict
			e.Lasted = awa.Seconds(e.At.Sub(before.At))
		}
		last[e.NodeID] = *e
	}
	return last
}

// events returns the events of the incident, without their node.
func (i Incident) events(now time.Time) []awa.Event {
	begin, end := i.beginAndEnd()
	for n := range begin {
		begin[n].At = now.Add(-i.Ago)
	}
	if i.Lasted == 0 {
		return begin
	}
	for n := range end {
		end[n].At = now.Add(i.Lasted - i.Ago)
		end[n].Lasted = awa.Seconds(i.Lasted)
	}
	return append(begin, end...)
}

// beginAndEnd returns the events with which the incident begins and ends, without their times.
func (i Incident) beginAndEnd() (begin, end []awa.Event) {
	offline := func(cause diagnosis.Cause, detail string) awa.Event {
		return awa.Event{Kind: awa.EventOffline, Verdict: awa.Offline, Cause: string(cause), Why: detail, Detail: detail}
	}
	silent := offline(diagnosis.NoAnswer, "no answer")
	online := awa.Event{Kind: awa.EventOnline, Verdict: awa.Online}
	rebooted := awa.Event{Kind: awa.EventRebooted, Verdict: awa.Online, Why: "its server was rebooted"}
	switch i.Kind {
	case AgentDown:
		restarted := awa.Event{Kind: awa.EventRestarted, Verdict: awa.Online, Why: "its agent was restarted"}
		return []awa.Event{offline(diagnosis.AgentDown, "server up, agent not running")}, []awa.Event{restarted}
	case PortClosed:
		return []awa.Event{offline(diagnosis.PortClosed, "server up, port closed")}, []awa.Event{online}
	case Reboot:
		stopped := awa.Event{Kind: awa.EventStopped, StopReason: awa.StopReboot, Why: awa.StopReboot.String()}
		rebooting := offline(diagnosis.Rebooting, "reboot announced")
		rebooting.StopReason = awa.StopReboot
		rebooted.StopReason = awa.StopReboot
		return []awa.Event{stopped, rebooting}, []awa.Event{rebooted}
	case Crash:
		rebooted.Crashed = true
		rebooted.Why = "its server rebooted unexpectedly (crash or power loss)"
		return []awa.Event{silent}, []awa.Event{rebooted}
	case Maintenance:
		began := awa.Event{Kind: awa.EventMaintenance, Why: "until it is back online: " + i.Text, Reason: i.Text,
			By: "root@web1"}
		return []awa.Event{began, silent}, []awa.Event{rebooted, {Kind: awa.EventMaintenanceEnded}}
	case CheckWarning:
		return i.check(awa.CheckWarning)
	case CheckCritical:
		return i.check(awa.CheckCritical)
	case PacketLoss:
		raised := awa.Event{Kind: awa.EventRaised, Code: awa.PacketLoss, Cause: string(diagnosis.LosesPackets),
			Why: i.Node + " is losing packets: " + i.Text, Detail: i.Text}
		return []awa.Event{raised}, []awa.Event{{Kind: awa.EventCleared, Code: awa.PacketLoss}}
	}
	return []awa.Event{silent}, []awa.Event{online}
}

func (i Incident) check(state awa.CheckState) (begin, end []awa.Event) {
	code := awa.CheckResult{Name: i.Check}.Code()
	raised := awa.Event{Kind: awa.EventRaised, Code: code, Cause: string(diagnosis.CheckFails), State: state,
		Why: string(state) + ": " + i.Text, Detail: i.Text}
	return []awa.Event{raised}, []awa.Event{{Kind: awa.EventCleared, Code: code}}
}
