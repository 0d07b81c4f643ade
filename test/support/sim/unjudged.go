package sim

import (
	"slices"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
)

// What only stories without a judge can use.

// DropTCP sets whether a server's firewall drops new connections. It lets ping in.
func (w *World) DropTCP(name string, drops bool) {
	w.tell("DropTCP", name, drops)
	w.set(w.named(name), func(st *state) { st.dropsTCP = drops })
}

// SaveChanges lets an agent tell the others that it has just saved changes of the node list to a file.
func (w *World) SaveChanges(agent string) {
	w.tell("SaveChanges", agent)
	w.set(w.named(agent), func(st *state) { st.savedAt = time.Now().Add(st.skew).Unix() })
}

// Dispatcher returns the dispatcher of an agent's latest process.
func (w *World) Dispatcher(agent string) *notify.Dispatcher {
	return w.now().of(w.named(agent)).process.dispatcher
}

// Reload makes an agent read its channels again.
func (w *World) Reload(agent string) {
	w.tell("Reload", agent)
	w.now().of(w.named(agent)).process.setChannels()
}

// LackDescriptors sets whether an agent has no file descriptor for the probe of a port.
func (w *World) LackDescriptors(agent string, lacks bool) {
	w.tell("LackDescriptors", agent, lacks)
	w.set(w.named(agent), func(st *state) { st.lacksDescriptors = lacks })
}

// Probe is a connection attempt or a ping that an agent has begun for a node that is watched by a port, or a request
// that a website has got.
type Probe struct {
	From   string
	IsPing bool
	// Answered is when the server accepted or refused the connection, or zero.
	Answered time.Time
}

// TakeProbes returns the probes of a node that have ended since the last call.
func (w *World) TakeProbes(name string) []Probe {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.named(name)
	all := s.probes
	s.probes = nil
	return all
}

func (w *World) noteProbe(host string, probe Probe) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.byHost[host]; s.kind == awa.KindTCP || s.isWebsite() {
		s.probes = append(s.probes, probe)
	}
}

// Events returns the events about a node that an agent's sweeps have reported.
func (w *World) Events(agent, node string) []awa.Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.named(agent).events), func(e awa.Event) bool { return e.Node != node })
}

func (p *process) onEvents(all []awa.Event) {
	p.dispatcher.AddEvents(all)
	if p.recorder != nil {
		p.recordEvents(all)
	}
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.server.events = append(p.server.events, all...)
}
