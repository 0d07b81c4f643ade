package awa

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// OutageKind says whether an Outage was expected.
type OutageKind string

// The kinds of outages.
const (
	OutageUnplanned OutageKind = "unplanned"
	// OutagePlanned: the node's agent announced its stop and was not overdue. It counts as downtime.
	OutagePlanned OutageKind = "planned"
	// OutageMaintenance: the node was under maintenance, whether it was online or not. It is not downtime.
	OutageMaintenance OutageKind = "maintenance"
)

// Outage is a time in which a node was not online, or was under maintenance, as one agent saw it. The outages of a node
// don't overlap: a maintenance ends an outage, and what remains after the maintenance is another one.
type Outage struct {
	Kind OutageKind `json:"kind"`
	From time.Time  `json:"from"`
	// To is the time of the answer if the outage is Ongoing.
	To      time.Time `json:"to"`
	Ongoing bool      `json:"ongoing,omitempty"`
	// Lasted is the time from From to To, without the time in which the agent didn't watch a node that was down. Of a
	// flapping node it is only the time away that is known so far. It is 0 for a crash whose downtime was not seen.
	Lasted   Seconds `json:"lasted_s"`
	Flapping bool    `json:"flapping,omitempty"`

	// Verdict, Cause, Detail and StopReason are as in the Event that began the outage. Cause and Detail are "" if no event
	// has them, as when the node was back before a ping missed it.
	Verdict    Verdict    `json:"verdict,omitempty"`
	Cause      string     `json:"cause,omitempty"`
	Detail     string     `json:"detail,omitempty"`
	StopReason StopReason `json:"stop_reason,omitempty"`

	// Return is EventOnline, EventRestarted or EventRebooted, or "" if the node was not seen to return. Crashed and Killed
	// are as in that event.
	Return  EventKind `json:"return,omitempty"`
	Crashed bool      `json:"crashed,omitempty"`
	Killed  *Kill     `json:"killed,omitempty"`

	// Reason and By are the reason and the author of a maintenance, if they are known.
	Reason string `json:"reason,omitempty"`
	By     string `json:"by,omitempty"`
}

// Text returns the cause for people, starting in lower case: "reboot", "server up, agent not running".
func (o Outage) Text() string { return cmp.Or(o.KnownCause(), "cause not recorded") }

// KnownCause is like Text, but returns "" if no event has a cause.
func (o Outage) KnownCause() string {
	switch {
	case o.Kind == OutageMaintenance:
		return o.maintenanceText()
	case o.Flapping:
		return "kept going offline"
	case o.Crashed:
		return "unexpected reboot: crash or power loss"
	case o.Killed != nil:
		return "its agent " + o.Killed.String()
	case o.Kind == OutagePlanned:
		return o.plannedText()
	case o.StopReason == StopRebootLoop:
		return "kept rebooting"
	case o.StopReason == StopReboot:
		return "not back from its reboot in time"
	case o.StopReason == StopRestart:
		return "agent not back from its restart in time"
	case o.Detail != "" && o.Return == EventRebooted:
		return o.Detail + ", then a reboot"
	case o.Detail != "":
		return o.Detail
	case o.Return == EventRebooted:
		return "reboot"
	case o.Return == EventRestarted:
		return "agent restart"
	}
	return ""
}

func (o Outage) maintenanceText() string {
	text := "no reason given"
	if o.Reason != "" {
		text = `"` + o.Reason + `"`
	}
	if o.By != "" {
		text += ", set by " + o.By
	}
	return text
}

func (o Outage) plannedText() string {
	switch {
	case o.StopReason == StopShutdown:
		return "shutdown"
	case o.StopReason == StopReboot, o.Return == EventRebooted:
		return "reboot"
	case o.StopReason == StopRestart:
		return "agent restart"
	}
	return "agent stopped"
}

// Check returns an error if a field is out of range. It does not check Detail, Reason and By; use CleanText for those.
func (o Outage) Check() error {
	if o.Lasted < 0 || o.To.Before(o.From) {
		return errors.New("an outage must not end before it begins")
	}
	return cmp.Or(
		checkWord("kind", string(o.Kind), false), checkTime("from", o.From), checkTime("to", o.To),
		checkWord("verdict", string(o.Verdict), true), checkWord("cause", o.Cause, true),
		checkWord("stop_reason", string(o.StopReason), true), checkWord("return", string(o.Return), true), o.Killed.Check(),
	)
}

// HistorySpans are the periods, ending now, for which a NodeHistory has the uptime.
var HistorySpans = [...]time.Duration{24 * time.Hour, 7 * 24 * time.Hour, 30 * 24 * time.Hour, 90 * 24 * time.Hour}

// MaxOutages is the most outages that an agent returns in a NodeHistory.
const MaxOutages = 100

// NodeHistory has one node's availability and its last outages, as one agent saw them.
type NodeHistory struct {
	Agent string `json:"agent"`
	ID    uint64 `json:"id"`
	Name  string `json:"name"`
	// Begins is when the agent's record of the node begins, or zero if it has none.
	Begins  time.Time                 `json:"begins,omitzero"`
	Uptimes [len(HistorySpans)]Uptime `json:"shares"` // one for each of HistorySpans
	// Outages are the last ones, the newest first. Earlier is how many more the agent knows of.
	Outages []Outage `json:"outages"`
	Earlier int      `json:"earlier"`
}

// Check returns an error if a field is out of range.
func (h NodeHistory) Check() error {
	if h.Earlier < 0 || len(h.Outages) > MaxOutages {
		return fmt.Errorf("earlier must not be negative, and at most %d outages are allowed", MaxOutages)
	}
	return cmp.Or(
		CheckName(h.Agent), checkNumber("id", h.ID), CheckName(h.Name),
		checkEach("shares", h.Uptimes[:], Uptime.check), checkEach("outages", h.Outages, Outage.Check),
	)
}
