package events

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// Message is the JSON that the on_event program reads from its standard input. awa-agent(8) has the schema.
type Message struct {
	Cluster string `json:"cluster"`
	// ClusterName is the display name. Text starts with it.
	ClusterName string `json:"cluster_name,omitempty"`
	Agent       string `json:"agent"` // the name of the agent that runs the program
	// Again is set if some of Events may have been sent before, in a failed run or by another agent.
	Again bool `json:"again,omitempty"`
	// Test is set in a message that only tests delivery.
	Test bool `json:"test,omitempty"`
	// Isolated is set if the agent reaches no other agent, so the fault may be its own.
	Isolated bool `json:"isolated,omitempty"`
	// Text is a one-sentence summary, suitable as a subject line.
	Text string `json:"text"`
	// Nodes counts the nodes that are not under maintenance. Online counts how many of them are online.
	Nodes  int `json:"nodes"`
	Online int `json:"online"`
	// Events has at most MaxEvents events, and More counts those left for the next message. An event with severity
	// ok ends a problem, and has the problem's original name and labels. Events is empty in a reminder.
	Events []MessageEvent `json:"events"`
	More   int            `json:"more,omitempty"`
	// Open has the raising event of each problem that remains open, at most MaxEvents. OpenMore counts the rest.
	Open     []MessageEvent `json:"open"`
	OpenMore int            `json:"open_more,omitempty"`
	// Repeat is the time until the next reminder of open problems. 0 means never.
	Repeat awa.Seconds `json:"repeat_s,omitempty"`
}

// MaxEvents limits Message.Events and Message.Open.
const MaxEvents = 1000

// MessageEvent is an event with its node's address and labels from the time the problem was raised.
type MessageEvent struct {
	awa.Event
	Host   string            `json:"host,omitempty"`
	Port   *awa.Port         `json:"port,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	// Severity is critical, warning or ok. The end of a problem is ok.
	Severity awa.Severity `json:"severity"`
}

// newMessage returns a message with the given events and the problems that remain open.
func newMessage(s Sweep, events, open []MessageEvent) Message {
	m := Message{Cluster: s.Cluster, ClusterName: s.ClusterName, Agent: s.Agent, Isolated: s.Isolated,
		Events: events, Open: open[:min(len(open), MaxEvents)], OpenMore: max(0, len(open)-MaxEvents), Text: textOf(events)}
	if len(events) == 0 {
		m.Text = "still " + textOf(open)
	}
	if s.ClusterName != "" {
		m.Text = s.ClusterName + ": " + m.Text
	}
	for _, st := range s.Nodes {
		if st.Node.InMaintenance(s.At) {
			continue
		}
		m.Nodes++
		if st.Verdict == awa.Online {
			m.Online++
		}
	}
	return m
}

// TestMessage returns a message that tests delivery. It has an online event for this agent's node, for monitoring
// systems that accept only node states. If the node is not healthy, the event is omitted because it would clear an
// alarm.
func TestMessage(s Sweep) Message {
	events := []MessageEvent{}
	if st := s.agent(s.Agent); st != nil && st.Verdict == awa.Online && st.Flapping == 0 && !st.Node.InMaintenance(s.At) {
		e := awa.Event{At: s.At.UTC().Truncate(time.Millisecond), Kind: awa.EventOnline, Verdict: awa.Online, Why: "test message"}
		events = append(events, eventOf(st, e, s.At))
	}
	m := newMessage(s, events, []MessageEvent{})
	m.Text, m.Test = "test message of awa-agent doctor on "+s.Agent, true
	return m
}

// encode returns a Message or a list of problems as a line of JSON.
func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // all fields are encodable
	}
	return append(b, '\n')
}

// severityOf returns the severity of e.
func severityOf(e awa.Event) awa.Severity {
	switch e.Kind {
	case awa.EventOffline, awa.EventMismatch:
		return awa.SeverityCritical
	case awa.EventUnreachable, awa.EventFlapping:
		return awa.SeverityWarning
	case awa.EventRaised:
		return e.Code.Severity()
	case awa.EventSettled:
		return severityOf(awa.Event{Kind: awa.EventKind(e.Verdict)})
	}
	return awa.SeverityOK
}

// Limits on Message.Text.
const (
	maxNamed = 5   // node names per event kind
	maxWhy   = 200 // bytes of a cause
)

// textOrder is the order of event kinds in Message.Text.
var textOrder = [...]awa.EventKind{
	awa.EventOffline, awa.EventMismatch, awa.EventUnreachable, awa.EventFlapping, awa.EventRaised, awa.EventRebooted,
	awa.EventRestarted, awa.EventSettled, awa.EventOnline, awa.EventCleared, awa.EventMaintenance, awa.EventRemoved,
}

// textOf summarizes one event as "web2 offline: no route to host", and several as "3 offline: web1, web2, web3; 1
// online: db1".
func textOf(events []MessageEvent) string {
	names := map[awa.EventKind][]string{}
	for _, e := range events {
		name := e.Node
		if e.Code != "" {
			name = strings.TrimSpace(string(e.Code) + " " + name)
		}
		names[e.Kind] = append(names[e.Kind], name)
	}
	if len(events) == 1 {
		text := strings.Join(names[events[0].Kind], "") + " " + string(events[0].Kind)
		if why := awa.CleanText(events[0].Why); why != "" {
			text += ": " + clip(why)
		}
		return text
	}
	var parts []string
	for _, kind := range textOrder {
		all := names[kind]
		if len(all) == 0 {
			continue
		}
		slices.Sort(all)
		part := fmt.Sprintf("%d %s: %s", len(all), kind, strings.Join(all[:min(len(all), maxNamed)], ", "))
		if more := len(all) - maxNamed; more > 0 {
			part += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "; ")
}

// clip truncates text from another program to maxWhy bytes.
func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxWhy)], "") }
