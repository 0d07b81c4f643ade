package events

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// Message is what a program reads from its standard input, as JSON. awa-agent(8) describes
// it, with a schema.
type Message struct {
	Cluster string `json:"cluster"`
	// ClusterName is how people call it; Text begins with it.
	ClusterName string `json:"cluster_name,omitempty"`
	Agent       string `json:"agent"` // the name of the agent that runs the program
	// Again is set when a part of Events may have been passed on before, in a run that failed or by another agent.
	Again bool `json:"again,omitempty"`
	// Test is set when nothing happened, and somebody tries whether messages arrive.
	Test bool `json:"test,omitempty"`
	// Isolated is set when the agent reaches no other one: the fault may be its own.
	Isolated bool `json:"isolated,omitempty"`
	// Text is what happened in one sentence, fit for a subject.
	Text string `json:"text"`
	// Nodes is how many nodes of the list are not under maintenance, Online how many of these
	// are online.
	Nodes  int `json:"nodes"`
	Online int `json:"online"`
	// Events are what happened, MaxEvents at most, and More is how many more the next message has. Those of the severity ok
	// end a problem, and have the name and labels that it was raised with. There are none in a message that repeats Open.
	Events []MessageEvent `json:"events"`
	More   int            `json:"more,omitempty"`
	// Open are the problems that last after Events, each as the event that raised it: MaxEvents at most, and OpenMore
	// is how many more there are.
	Open     []MessageEvent `json:"open"`
	OpenMore int            `json:"open_more,omitempty"`
	// Repeat is how long after this message Open is passed on again, while there are any. 0 is never.
	Repeat awa.Seconds `json:"repeat_s,omitempty"`
}

// MaxEvents is how many events a Message holds.
const MaxEvents = 1000

// MessageEvent is an event with what the list said of its node when the problem was raised.
type MessageEvent struct {
	awa.Event
	Host   string            `json:"host,omitempty"`
	Port   *awa.Port         `json:"port,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	// Severity is how bad it is: critical, warning or ok. What is over is ok.
	Severity awa.Severity `json:"severity"`
}

// newMessage makes a message of what changed and of what is open then.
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

// TestMessage only shows that messages arrive. Its event says that the agent's node is online, for monitoring systems that
// take nothing but the state of a node. There is none while the sweep says otherwise, because it would end an alarm.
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

func (m Message) encode() []byte {
	b, err := json.Marshal(m)
	if err != nil {
		panic(err) // it has nothing that JSON can't have
	}
	return append(b, '\n')
}

// severityOf is how bad an event is.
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

// What a text holds at most.
const (
	maxNamed = 5   // names of nodes of one kind
	maxWhy   = 200 // bytes of a cause
)

// textOrder is in which order a text names what happened.
var textOrder = [...]awa.EventKind{
	awa.EventOffline, awa.EventMismatch, awa.EventUnreachable, awa.EventFlapping, awa.EventRaised, awa.EventRebooted,
	awa.EventRestarted, awa.EventSettled, awa.EventOnline, awa.EventCleared, awa.EventMaintenance, awa.EventRemoved,
}

// textOf says what happened: "web2 offline: no route to host", or of several "3 offline:
// web1, web2, web3; 1 online: db1".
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

// clip cuts a text that another program wrote.
func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxWhy)], "") }
