package sim

import (
	"time"

	"are-we-alive/agent/notify"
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
