package sim

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// recorder is the part of a process that stores events.
type recorder struct {
	log *events.Log
	*events.Recorder
}

func (p *process) newRecorder(log *slog.Logger) *recorder {
	if !p.w.options.Records {
		return nil
	}
	stored := events.New(eventStore{p}, p.wallClock, log)
	stored.Elapsed = func() time.Duration { return time.Since(p.started) }
	r := &recorder{stored, events.NewRecorder(ownList{list{p.w}, p}, stored)}
	r.Begin(p.state().node.Name)
	r.LoadActive()
	return r
}

// wallClock is the clock of the process's record. All its other parts have the true time.
func (p *process) wallClock() time.Time { return time.Now().Add(p.state().skew) }

// byWallClock returns statuses with their times by wallClock.
func (p *process) byWallClock(nodes []awa.NodeStatus) []awa.NodeStatus {
	nodes = slices.Clone(nodes)
	for i := range nodes {
		if n := &nodes[i]; !n.Since.IsZero() {
			n.Since = n.Since.Add(p.state().skew)
		}
	}
	return nodes
}

func (p *process) recordEvents(all []awa.Event) {
	for _, e := range all {
		e.At = e.At.Add(p.state().skew)
		if skew := int64(p.state().skew.Seconds()); e.Crash != nil {
			e.Crash = &awa.Crash{At: e.Crash.At + skew, Back: e.Crash.Back + skew}
		}
		p.recorder.log.Add(e)
	}
}

func (p *process) recordSweep(st awa.ClusterStatus, findings []diagnosis.Finding) {
	st.Nodes = p.byWallClock(st.Nodes)
	st.SweptAt = st.SweptAt.Add(p.state().skew)
	p.recorder.RecordEdits()
	p.recorder.Swept(st, findings, p.watcher.Interval())
}

// WipeDisk empties the disk of a server that is switched off, as a new installation does.
func (w *World) WipeDisk(name string) {
	w.tell("WipeDisk", name)
	w.named(name).disk = newDisk()
}

// OwnReport returns what awa-agent events --availability --own-record says on an agent. It needs Options.Records.
func (w *World) OwnReport(agent string, q awa.AvailabilityQuery) []awa.NodeAvailability {
	p := w.now().of(w.named(agent)).process
	reader := events.NewReader(p.byWallClock(p.status.Last().Nodes), time.Now())
	reader.IgnoreCuts = true
	testaid.NoError(w.t, reader.AddPages(awa.EventQuery{}, eventStore{p}.Events))
	recorded, err := reader.Nodes(events.Period{Since: q.Since[0], Until: q.Until})
	testaid.NoError(w.t, err)
	return availability.OfOne(recorded, list{w}.Nodes(), q)
}

// Report returns what awa-agent events --availability says on an agent. It needs Options.Records.
func (w *World) Report(agent string, q awa.AvailabilityQuery) awa.Availability {
	asked, m := w.named(agent), w.now()
	fetch := func(_ context.Context, n awa.Node, q awa.RecordQuery) awa.Record {
		if owner := w.servers[n.ID-1]; owner == asked || m.canAsk(asked, owner) {
			return m.of(owner).process.record(q)
		}
		return awa.Record{Missing: awa.RowNoAnswer}
	}
	collector := availability.Collector{UID: m.of(asked).node.UID, Nodes: list{w}.Nodes, Timeout: time.Second,
		Fetcher: func() availability.Fetch { return fetch }}
	report, err := collector.Availability(q)
	testaid.NoError(w.t, err)
	return report
}

func (p *process) record(q awa.RecordQuery) awa.Record {
	nodes, err := p.recorder.log.Record(p.byWallClock(p.status.Last().Nodes), events.Period{Since: q.Since, Until: q.Until})
	if err != nil {
		return awa.Record{Missing: awa.RecordUnreadable}
	}
	return awa.Record{AgentID: p.state().node.ID, Nodes: nodes}
}

// ownList implements events.List. It has no changes, so the recorder compares all nodes.
type ownList struct {
	list
	p *process
}

func (l ownList) Meta() awa.Meta                         { return awa.Meta{} }
func (l ownList) Position() awa.Position                 { return awa.Position{State: l.State()} }
func (l ownList) Agent(string) (awa.Node, bool)          { return l.p.state().node, true }
func (l ownList) Page(uint64, int) ([]awa.Change, error) { return nil, nil }

// eventStore implements events.Store on the disk of a process.
type eventStore struct{ p *process }

// write changes the disk, unless the process has lost its power or was killed.
func (s eventStore) write(change func(d *disk)) error {
	if s.p.life.Err() != nil && !s.p.isStopping.Load() {
		return nil
	}
	d := s.p.server.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	change(d)
	return nil
}

func (s eventStore) AppendEvents(all []awa.Event, _ int, _ time.Time) error {
	return s.write(func(d *disk) {
		for _, e := range all {
			e.ID = uint64(len(d.events) + 1)
			d.events = append(d.events, e)
		}
	})
}

func (s eventStore) EditLastEvents(n uint64, edit func(uint64, *awa.Event)) error {
	return s.write(func(d *disk) {
		last := d.events[uint64(len(d.events))-n:]
		for i := range last {
			edit(uint64(i), &last[i])
		}
	})
}

func (s eventStore) SaveWatched(until time.Time) error {
	return s.write(func(d *disk) { d.watched = until })
}

func (s eventStore) Watched() (time.Time, error) {
	d := s.p.server.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.watched, nil
}

func (s eventStore) Events(awa.EventQuery) (awa.EventSet, error) {
	d := s.p.server.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	newest := uint64(len(d.events))
	return awa.EventSet{Events: slices.Clone(d.events), Newest: newest, Through: newest}, nil
}

func (s eventStore) ScanEvents(_ func(uint64) bool, f func(*awa.Event)) error {
	set, err := s.Events(awa.EventQuery{})
	for i := range set.Events {
		f(&set.Events[i])
	}
	return err
}
