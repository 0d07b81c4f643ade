package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/agent/list/replica"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Edits of the node list. All agents have them at once.

// list implements status.List.
type list struct{ w *World }

func (l list) Nodes() []awa.Node { return l.w.now().list() }
func (l list) State() uint64     { return l.w.now().listState }

func (w *World) edit(s *server, change func(st *state)) {
	w.change(func(m *moment) {
		m.listState++
		m.states[s.index] = new(*m.of(s))
		m.of(s).node.Changed = m.listState
		change(m.of(s))
	})
}

// Label gives nodes a label. The label "site" also says where they stand.
func (w *World) Label(key, value string, names ...string) {
	w.tell("Label", key, value, names)
	for _, name := range names {
		w.edit(w.named(name), func(st *state) {
			labels := map[string]string{}
			maps.Copy(labels, st.node.Labels)
			labels[key] = value
			st.node.Labels = labels
		})
	}
}

// WatchFrom lets only the agents of a site probe a node.
func (w *World) WatchFrom(name, site string) {
	w.tell("WatchFrom", name, site)
	w.edit(w.named(name), func(st *state) {
		st.onlyFrom = site
		st.node = st.node.WithFrom(map[string]string{"site": site})
	})
}

// UseHostName lists a node by its name in the DNS.
func (w *World) UseHostName(name string) {
	w.tell("UseHostName", name)
	s := w.named(name)
	w.edit(s, func(st *state) { st.node.Host = s.hostName() })
}

// SetListed removes a node from the list, or adds it again.
func (w *World) SetListed(name string, listed bool) {
	w.tell("SetListed", name, listed)
	w.edit(w.named(name), func(st *state) { st.listed = listed })
}

// Rename changes the name of a node on the list. The methods of World still take its first name.
func (w *World) Rename(name, to string) {
	w.tell("Rename", name, to)
	w.edit(w.named(name), func(st *state) { st.node.Name = to })
}

// NameCluster sets the name of the cluster.
func (w *World) NameCluster(name string) {
	w.tell("NameCluster", name)
	w.change(func(m *moment) { m.clusterName = name })
}

// Maintain puts a node under maintenance for a time, or ends that if it is 0.
func (w *World) Maintain(name string, d time.Duration) {
	w.tell("Maintain", name, d)
	w.maintain(w.named(name), d)
}

func (w *World) maintain(s *server, d time.Duration) {
	w.edit(s, func(st *state) {
		st.untilOnline = false
		st.maintainedUntil = time.Now().Add(d)
		st.node.Maintenance = st.maintainedUntil.UTC().Format(time.RFC3339)
	})
}

// MaintainUntilOnline puts a node under a maintenance that the leader ends when the node is back.
func (w *World) MaintainUntilOnline(name string) {
	w.tell("MaintainUntilOnline", name)
	w.edit(w.named(name), func(st *state) {
		st.untilOnline = true
		st.maintainedUntil = time.Now().AddDate(1, 0, 0)
		st.node.Maintenance = awa.MaintenanceUntilOnline(time.Now())
	})
}

// Silence silences a problem of a node as it is now, for a time.
func (w *World) Silence(name string, code awa.HealthCode, d time.Duration) {
	w.tell("Silence", name, code, d)
	s := w.named(name)
	vitals := awa.Vitals{Checks: w.now().selfOf(s).Checks}
	silence := diagnosis.NewSilence(&awa.NodeStatus{Vitals: vitals}, code, time.Now().Add(d), "")
	w.edit(s, func(st *state) { st.node = st.node.WithSilences([]awa.Silence{silence}) })
}

// SilenceAsAdvised silences a problem for a day, as the command does that an agent's alarm advises.
func (w *World) SilenceAsAdvised(agent, name string, code awa.HealthCode) {
	w.tell("SilenceAsAdvised", agent, name, code)
	st := *w.Cached(agent).Status
	n := &st.Nodes[slices.IndexFunc(st.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == name })]
	silence := diagnosis.NewSilence(n, code, time.Now().Add(24*time.Hour), "")
	silence = diagnosis.FitSilence(silence, n, diagnosis.Diagnose(st, time.Now()))
	w.edit(w.named(name), func(st *state) { st.node = st.node.WithSilences([]awa.Silence{silence}) })
}

// endMaintenances lets the leader end the maintenance of the nodes that are back, and the silences of repaired problems.
func (w *World) endMaintenances() {
	m := w.now()
	if m.leader == nil {
		return
	}
	leader := m.of(m.leader).process
	for _, n := range replica.ReturnedNodes(m.list(), leader.seen, leader.started) {
		w.remark("%s ends the maintenance of %s", m.leader.name, n.Name)
		w.maintain(w.servers[n.ID-1], 0)
	}
	for _, n := range m.list() {
		if rest, differ := leader.repairs.Remaining(n); differ {
			w.remark("%s ends a silence of %s", m.leader.name, n.Name)
			w.edit(w.servers[n.ID-1], func(st *state) { st.node = st.node.WithSilences(rest) })
		}
	}
}

// AcceptPath accepts the path between two agents as closed, in both directions.
func (w *World) AcceptPath(a, b string) {
	w.tell("AcceptPath", a, b)
	for _, ends := range [][2]*server{{w.named(a), w.named(b)}, {w.named(b), w.named(a)}} {
		from, to := w.now().of(ends[0]).node, w.now().of(ends[1]).node
		w.setClosedPaths(ends[0], append(from.ClosedPaths(), to.ID))
		w.setPath(ends[0].name, ends[1].name, func(p *path) { p.acceptedAt = time.Now() })
	}
}

// AcceptBrokenPaths accepts all paths that are blocked, as path accept --all does.
func (w *World) AcceptBrokenPaths() {
	for r, p := range w.now().paths {
		if p.blocked && w.now().paths[r].acceptedAt.IsZero() {
			w.AcceptPath(r.from.name, r.to.name)
		}
	}
}

func (w *World) setClosedPaths(s *server, ids []uint64) {
	w.edit(s, func(st *state) {
		extra := map[string]json.RawMessage{}
		maps.Copy(extra, st.node.Extra)
		extra[awa.KeyClosedPaths], _ = json.Marshal(ids) // numbers can't fail
		st.node.Extra = extra
	})
}

// reopenPaths lets each running agent remove the paths that work again from its closed paths.
func (w *World) reopenPaths() {
	for _, s := range w.servers {
		m := w.now()
		own := m.of(s)
		if own.process == nil || !own.works() || len(own.node.ClosedPaths()) == 0 || m.leaderOf(s).UID == "" {
			continue
		}
		nodeOf := func(id uint64) (awa.Node, bool) {
			peer := m.of(w.servers[id-1])
			return peer.node, peer.listed
		}
		if closed := replica.StillClosedPaths(own.node, nodeOf, own.process.seen); len(closed) < len(own.node.ClosedPaths()) {
			w.remark("%s reopens a path", s.name)
			w.setClosedPaths(s, closed)
		}
	}
}

// seen implements replica.Config.Seen.
func (p *process) seen(n awa.Node) (replica.Seen, bool) {
	seen, ok := p.watcher.Seen(n)
	return replica.Seen(seen), ok
}

// MakeTemporary marks a node as one that comes and goes. It never expires.
func (w *World) MakeTemporary(name string) {
	w.tell("MakeTemporary", name)
	w.edit(w.named(name), func(st *state) { st.node.Ephemeral = "24h" })
}
