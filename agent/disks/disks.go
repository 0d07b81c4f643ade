// Package disks finds the file systems that keep a server from working although it answers pings: the agent's own, those
// that the kernel has given up on, and full system volumes. It keeps no figures.
//
// A look collects evidence, and the pure function judge turns that into health codes. The package only reports: what a
// code means for votes and alarms is decided elsewhere. It is for the agent only.
//
// The agent looks every 10 s, and three looks in a row raise or clear a code.
//
// # Invariants
//
//   - A healthy disk gets no write. A test write runs only if there is another sign that writes fail.
//   - Network and FUSE mounts are never touched, unless the data directory is on one.
//   - No caller waits for a disk for longer than a look allows. A file system that hangs keeps its last evidence, and
//     holds one goroutine until it answers.
//   - Evidence that can't be read never raises a code.
package disks

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
)

const (
	defaultInterval = 10 * time.Second
	// confirmations is how many looks in a row raise, change or clear a code.
	confirmations = 3
)

// Store is the agent's data file.
type Store interface {
	// WriteFailed reports whether the last regular write failed. An idle agent makes one every minute.
	WriteFailed() bool
	// Room makes a test write in the data directory.
	Room() error
}

// Config configures a Monitor. With the zero Config, it looks only at the disk of the data directory.
type Config struct {
	// AllMounts makes the Monitor look at the server's other file systems too.
	AllMounts bool
	// Interval is the time between two looks, 10 s when 0.
	Interval time.Duration
	// Fake replaces the real disks in tests: it returns what a look sees.
	Fake func() Faults
}

// IsInstalled reports whether an agent is its server's own, and so needs Config.AllMounts. The agents of the demo, a trial
// or a test don't speak for their server.
func IsInstalled(configFile, dataDir string) bool {
	return configFile == awa.ConfigFile || dataDir == awa.DataDir
}

// Faults says what is wrong, by health code.
type Faults map[awa.HealthCode]Fault

// Fault is the reason for one health code.
type Fault struct {
	Text string
	// Volumes are the file systems that Text names, unless the code is about the agent's own disk.
	Volumes awa.VolumeFaults
}

// Vitals returns vitals that have nothing but the faults.
func (all Faults) Vitals() (v awa.Vitals) {
	if len(all) == 0 {
		return v
	}
	v.Disks = map[awa.HealthCode]string{}
	v.Volumes = map[awa.HealthCode]awa.VolumeFaults{}
	for code, fault := range all {
		v.Disks[code] = fault.Text
		if len(fault.Volumes) > 0 {
			v.Volumes[code] = fault.Volumes
		}
	}
	return v
}

// Monitor watches the disks of a server. It is safe for concurrent use, but Begin and Run must not overlap.
type Monitor struct {
	cfg       Config
	log       *slog.Logger
	collector *collector
	// contrary counts, for each code, the looks in a row that disagreed with active.
	contrary map[awa.HealthCode]int

	mu      sync.Mutex
	active  Faults // replaced, and never modified
	ignored []string
	// unwatched is replaced like active.
	unwatched []string
}

// New returns a Monitor that has not looked yet. store is in dataDir.
func New(cfg Config, dataDir string, store Store, log *slog.Logger) *Monitor {
	cfg.Interval = cmp.Or(cfg.Interval, defaultInterval)
	return &Monitor{
		cfg:       cfg,
		log:       log,
		collector: newCollector(dataDir, store, cfg.AllMounts),
		contrary:  map[awa.HealthCode]int{},
	}
}

// Ignore sets the patterns of the mount points to leave out, from the next look on. CheckPatterns must accept them.
func (m *Monitor) Ignore(patterns []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ignored = patterns
}

// Faults returns the active faults, or nil. The map must not be modified. It never waits for a disk.
func (m *Monitor) Faults() Faults {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.active
}

// Unwatched returns the mount points of up to eight file systems whose failure the Monitor would miss. The slice must not
// be modified.
func (m *Monitor) Unwatched() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.unwatched
}

// OwnFault returns awa.DiskReadOnly or awa.DiskFull if that fault is active, and otherwise "".
func (m *Monitor) OwnFault() awa.HealthCode {
	faults := m.Faults()
	for _, code := range []awa.HealthCode{awa.DiskReadOnly, awa.DiskFull} {
		if faults[code].Text != "" {
			return code
		}
	}
	return ""
}

// Begin takes the first look, which needs no confirmation. Call it before the agent answers pings, or a restart would
// look like a recovery. It takes at most a second.
func (m *Monitor) Begin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	m.look(ctx, 1)
}

// Run looks at the disks until ctx ends. It doesn't wait for a system call that hangs.
func (m *Monitor) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(m.cfg.Interval):
			m.look(ctx, confirmations)
		}
	}
}

// look updates the active faults. needed is how many looks in a row it takes to raise or clear one.
func (m *Monitor) look(ctx context.Context, needed int) {
	before := m.Faults()
	after := m.confirm(before, m.see(ctx), needed)
	m.mu.Lock()
	m.active = after
	m.mu.Unlock()
	m.logChanges(before, after)
}

// see returns the faults that the disks have right now, and notes the disks that it can't watch.
func (m *Monitor) see(ctx context.Context) Faults {
	if m.cfg.Fake != nil {
		return m.cfg.Fake()
	}
	e := m.collector.collect(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unwatched = unwatched(e, m.ignored)
	return judge(e, m.ignored)
}

// confirm returns the faults that are active after a look that has seen some.
func (m *Monitor) confirm(active, seen Faults, needed int) Faults {
	next := Faults{}
	for _, code := range codes {
		m.contrary[code]++
		fault := active[code]
		if fault.Text == seen[code].Text || m.contrary[code] >= needed {
			m.contrary[code] = 0
			fault = seen[code]
		}
		if fault.Text != "" {
			next[code] = fault
		}
	}
	if len(next) == 0 {
		return nil
	}
	return next
}

func (m *Monitor) logChanges(before, after Faults) {
	for _, code := range codes {
		switch {
		case before[code].Text == after[code].Text:
		case after[code].Text == "":
			m.log.Info("a file system has recovered", "health", string(code))
		default:
			m.log.Warn("a file system is full or has an error", "health", string(code), "detail", after[code].Text)
		}
	}
}

// Describe adds the active faults and the unwatched file systems to a ping answer.
func (m *Monitor) Describe(self *awa.Self) {
	vitals := m.Faults().Vitals()
	self.Disks = vitals.Disks
	self.Volumes = vitals.Volumes
	self.Unwatched = m.Unwatched()
	for _, code := range codes {
		if self.Disks[code] != "" && !code.Has(awa.Derived) && !slices.Contains(self.Health, code) {
			self.Health = append(self.Health, code)
		}
	}
}
