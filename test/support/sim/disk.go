package sim

import (
	"maps"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/resolve"
)

// disk is what an agent stores. It is safe for concurrent use.
type disk struct {
	mu        sync.Mutex
	values    map[string][]byte
	sightings map[uint64]awa.Sighting
	addresses map[string]string // of host names
	events    []awa.Event
	watched   time.Time
}

func newDisk() *disk {
	return &disk{values: map[string][]byte{}, sightings: map[uint64]awa.Sighting{}, addresses: map[string]string{}}
}

// Ledgers returns where an agent stores what it has sent.
func (w *World) Ledgers(agent string) notify.Memory { return w.named(agent).disk }

// Notified implements notify.Memory.
func (d *disk) Notified(key string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.values[key], nil
}

// SaveNotified implements notify.Memory.
func (d *disk) SaveNotified(key string, b []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.values[key] = b
	return nil
}

// Sightings implements watch.Memory.
func (d *disk) Sightings() ([]awa.Sighting, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Values(d.sightings)), nil
}

// Remember implements watch.Memory.
func (d *disk) Remember(seen []awa.Sighting, gone []uint64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range seen {
		d.sightings[s.ID] = s
	}
	for _, id := range gone {
		delete(d.sightings, id)
	}
	return nil
}

func (d *disk) rememberName(host, addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addresses[host] = addr
}

func (d *disk) restoreNames(names *resolve.Names) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for host, addr := range d.addresses {
		names.Remember(host, addr)
	}
}
