package notify

import (
	"slices"
	"time"

	"are-we-alive/agent/notify/delivery"
)

// Attempt is one try to send a text to a channel, for the record of what was sent. It has no secret, and none of a script's
// output.
type Attempt struct {
	At      time.Time
	Channel string // its id
	Service string // the URL without its secrets, or "on_event"
	Scheme  string // of that URL, or "on_event"
	// Headline is the first line of the text, and Nodes are the sorted names of the nodes that its message is about.
	Headline string
	Nodes    []string
	// Relay names the agent that has delivered the text in this agent's place, or is "".
	Relay string
	// Error is "" if the text was sent. It can have the service's own words.
	Error string
}

// scriptService is Attempt.Service and Attempt.Scheme for a script.
const scriptService = "on_event"

// nodeNames returns the sorted names of the nodes that a message is about. A reminder is about the open alarms.
func (m Message) nodeNames() []string {
	events := m.Events
	if len(events) == 0 {
		events = m.Open
	}
	var names []string
	for _, e := range events {
		names = append(names, e.Node, e.Peer)
	}
	for _, alarm := range m.content.alarms {
		for _, f := range alarm.Explains {
			names = append(names, f.Name())
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// recorderFor returns a function that completes the attempts of a channel, and passes them to Agent.Record.
func (d *Dispatcher) recorderFor(channel, service, scheme string) func(Attempt, error) {
	return func(a Attempt, err error) {
		a.At = d.agent.Clock()
		a.Channel = channel
		a.Service = service
		a.Scheme = scheme
		if err != nil {
			a.Error = delivery.Detailed(err)
		}
		if d.agent.Record != nil {
			d.agent.Record(a)
		}
	}
}
