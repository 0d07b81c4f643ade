package watch_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// memory is a Memory without a disk.
type memory struct {
	mu    sync.Mutex
	all   map[uint64]awa.Sighting
	calls int
	slow  chan struct{} // when not nil, Remember waits for its end
	err   error
}

func (m *memory) Sightings() (all []awa.Sighting, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, g := range m.all {
		all = append(all, g)
	}
	return all, m.err
}

func (m *memory) Remember(seen []awa.Sighting, gone []uint64) error {
	if m.slow != nil {
		<-m.slow
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls++
	for _, g := range seen {
		if m.all == nil {
			m.all = map[uint64]awa.Sighting{}
		}
		g.Since = g.Since.Round(0) // what the disk does
		m.all[g.ID] = g
	}
	for _, id := range gone {
		delete(m.all, id)
	}
	return m.err
}

func (m *memory) count() (calls, nodes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.calls, len(m.all)
}

// live runs a Watcher's background sweeps for a while, and returns its last look.
func live(t *testing.T, w *watch.Watcher, span time.Duration) []awa.NodeStatus {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), span)
	defer cancel()
	if err := w.Run(ctx); err != nil {
		t.Errorf("Run: %v", err)
	}
	return w.Last().Nodes
}

// A node that takes the place of another is kept, and the other one is forgotten.
func TestWatcher_Memory_replaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(3)
		on, m := list[:2], &memory{}
		w := newWatcher(newNetwork(list), list, func(c *watch.Config) {
			c.Memory, c.Nodes = m, func() []awa.Node { return on }
		})
		live(t, w, time.Second)
		on = []awa.Node{list[0], list[2]}
		live(t, w, time.Second)
		if ids := slices.Sorted(maps.Keys(m.all)); !slices.Equal(ids, []uint64{1, 3}) {
			t.Errorf("the nodes %d are kept", ids)
		}
	})
}

// A disk that hangs or fails holds up no sweep, and a burst is one write.
func TestWatcher_Memory_slow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := nodes(300)
		net := newNetwork(list)
		m := &memory{slow: make(chan struct{})}
		w := newWatcher(net, list, func(c *watch.Config) { c.Memory, c.Watch = m, time.Second })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go w.Run(ctx)
		for i := range 5 {
			pass(10 * time.Second)
			for _, n := range list {
				if i%2 == 0 {
					net.set(n, refuses)
				} else {
					net.set(n, answers)
				}
			}
		}
		if calls, _ := m.count(); calls != 0 || time.Since(w.Last().At) > 10*time.Second {
			t.Errorf("%d writes, the last sweep was %s ago", calls, time.Since(w.Last().At))
		}
		close(m.slow)
		synctest.Wait()
		if calls, n := m.count(); calls != 2 || n != 300 {
			t.Errorf("%d writes of %d nodes, want what hung and one with all the rest", calls, n)
		}
		<-ctx.Done()
		synctest.Wait()
	})

	t.Run("it fails", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			list := nodes(2)
			var log bytes.Buffer
			m := &memory{err: errors.New("input/output error")}
			all := live(t, newWatcher(newNetwork(list), list, logTo(&log), func(c *watch.Config) { c.Memory = m }),
				20*time.Second)
			if online(all) != 2 || strings.Count(log.String(), "input/output error") != 2 {
				t.Errorf("%s\nlog: %s", fmt.Sprint(all), &log)
			}
		})
	})
}
