package watch_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// memory is a Memory without a disk.
type memory struct {
	all   map[uint64]awa.Sighting
	calls int
	hangs time.Time // writes block until this time
	err   error
}

func newMemory() *memory { return &memory{all: map[uint64]awa.Sighting{}} }

func (m *memory) Sightings() ([]awa.Sighting, error) {
	return slices.Collect(maps.Values(m.all)), m.err
}

func (m *memory) Remember(seen []awa.Sighting, gone []uint64) error {
	advance(time.Until(m.hangs))
	m.calls++
	for _, g := range seen {
		g.Since = g.Since.Round(0) // storing a time drops its monotonic reading
		m.all[g.ID] = g
	}
	for _, id := range gone {
		delete(m.all, id)
	}
	return m.err
}

// If one node is added and another removed at once, Memory stores the new node and deletes the old one.
func TestMonitor_Memory_replaced(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		all, m := s.list, newMemory()
		s.list, s.cfg.Memory = all[:2], m
		s.runFor(time.Second)
		s.list = all[1:]
		s.runFor(time.Second)
		s.want("kept", slices.Sorted(maps.Keys(m.all)), "[2 3]")
		s.list = all
		s.want("back on the list, it is online for", time.Since(s.sweep()[0].Since), "0s")
	})
}

// A disk that hangs or fails delays no sweep, and a burst of changes becomes one write.
func TestMonitor_Memory_slow(t *testing.T) {
	withCluster(t, 30, func(s *scene) {
		m := newMemory()
		s.cfg.Memory, m.hangs, m.err = m, s.began.Add(2*time.Minute), errors.New("input/output error")
		for i, r := range []reply{refuses, answers, refuses} {
			time.AfterFunc(time.Duration(i+1)*10*time.Second, func() { s.setAllReplies(s.list, r) })
		}
		wantBetween(s, "last sweep", s.runFor(time.Minute).At.Sub(s.began), 50*time.Second, time.Minute)
		s.want("writes", m.calls, 2)
		s.want("kept", m.all[30].Verdict, awa.Offline)
		s.want("errors logged", strings.Count(s.log.String(), "input/output error"), 3)
	})
}
