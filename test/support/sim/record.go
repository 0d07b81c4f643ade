package sim

import (
	"log/slog"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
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
	stored := events.New(eventStore{p}, time.Now, log)
	r := &recorder{stored, events.NewRecorder(ownList{list{p.w}, p}, stored)}
	r.Begin(p.state().node.Name)
	r.LoadActive()
	return r
}

// Report returns what awa-agent events --availability says on an agent. It needs Options.Records.
func (w *World) Report(agent string, period events.Period) []events.PeriodUptime {
	p := w.now().of(w.named(agent)).process
	set, _ := eventStore{p}.Events(awa.EventQuery{})
	return period.Uptimes(set.Events, p.status.Last().Nodes, time.Now())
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
	return awa.EventSet{Events: slices.Clone(d.events), Newest: uint64(len(d.events))}, nil
}

func (s eventStore) ScanEvents(_ func(uint64) bool, f func(*awa.Event)) error {
	set, err := s.Events(awa.EventQuery{})
	for i := range set.Events {
		f(&set.Events[i])
	}
	return err
}
