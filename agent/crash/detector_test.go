package crash

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/host"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// server is a server with one agent, and that agent's Store.
type server struct {
	t        *testing.T
	cfg      Config
	detector *Detector
	stop     func()
	starts   int

	mu          sync.Mutex
	clockAhead  time.Duration
	seen        string // the instance in its own sighting
	watched     time.Time
	maintenance string
	changes     []awa.Change
	changed     chan struct{}
}

// withServer runs a test with a server whose agent has been running for ten minutes.
func withServer(t *testing.T, test func(s *server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t, changed: make(chan struct{})}
		s.cfg = Config{Dir: t.TempDir(), Machine: "one", Store: s, Clock: s.now, Log: slog.New(slog.DiscardHandler)}
		s.cfg.EndedFile = filepath.Join(t.TempDir(), "ended")
		s.boot("a")
		s.start()
		s.want("")
		advance(10 * time.Minute)
		test(s)
		s.stop()
	})
}

func advance(d time.Duration) { <-time.After(d) }

// boot takes a minute to boot the server.
func (s *server) boot(id string) {
	s.cfg.Boot = host.Boot{ID: id, At: time.Now()}
	advance(time.Minute)
}

func (s *server) start() {
	s.starts++
	s.cfg.Instance = fmt.Sprint("process", s.starts)
	s.detector = New(s.cfg)
	s.detector.Begin()
	s.seen = s.cfg.Instance
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.detector.Run(ctx) })
	s.stop = func() {
		cancel()
		running.Wait()
	}
	synctest.Wait()
}

func (s *server) path() string { return filepath.Join(s.cfg.Dir, recordFile) }

// kill ends the agent and leaves its record as it was while the agent ran.
func (s *server) kill() {
	s.watched = s.now()
	testaid.NoError(s.t, os.Link(s.path(), s.path()+".kept"))
	s.stop()
	testaid.NoError(s.t, os.Rename(s.path()+".kept", s.path()))
}

// crash kills the server and starts it with another boot id.
func (s *server) crash(boot string) {
	s.kill()
	s.boot(boot)
	s.start()
}

// note writes systemd's note of the agent's end.
func (s *server) note(line string) {
	testaid.NoError(s.t, os.WriteFile(s.cfg.EndedFile, []byte(line), 0o600))
}

// blockWrites makes writing the record fail while removing it works, as on a full disk.
func (s *server) blockWrites() {
	testaid.NoError(s.t, os.MkdirAll(filepath.Join(s.path()+".new", "full"), 0o700))
}

// maintain sets the maintenance of the node to end after each of the durations in turn, where 0 ends it.
func (s *server) maintain(durations ...time.Duration) {
	s.mu.Lock()
	for _, d := range durations {
		s.maintenance = ""
		field := ""
		if d != 0 {
			s.maintenance = time.Now().Add(d).UTC().Format(time.RFC3339)
			field = fmt.Sprintf(`,"maintenance":%q`, s.maintenance)
		}
		data := `{"id":1,"name":"db1","host":"db1","port":"1"` + field + `}`
		s.changes = append(s.changes, awa.Change{ID: uint64(len(s.changes) + 1), Action: awa.Update, Data: data})
	}
	close(s.changed)
	s.changed = make(chan struct{})
	s.mu.Unlock()
	synctest.Wait()
}

// want compares what the agent says in its answer to a ping.
func (s *server) want(want string) {
	s.t.Helper()
	now := s.now()
	self := awa.Self{TimeMS: now.UnixMilli()}
	s.detector.Describe(&self)
	got := ""
	if c := self.Crash; c != nil {
		got = fmt.Sprintf("back in %s for %v", c.Boot, now.Sub(time.Unix(c.Back, 0)))
		if c.At != 0 {
			got += fmt.Sprint(" after ", time.Duration(c.Back-c.At)*time.Second)
		}
		if c.Dismissed {
			got += ", dismissed"
		}
	}
	if self.Killed != nil {
		got += self.Killed.String()
	}
	if got != want {
		s.t.Errorf("got %q, want %q", got, want)
	}
}

func (s *server) now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Add(s.clockAhead)
}

func (s *server) setClock(ahead time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clockAhead = ahead
}

func (s *server) Meta() awa.Meta                     { return awa.Meta{UID: "uid"} }
func (s *server) Watched() (time.Time, error)        { return s.watched, nil }
func (s *server) Sightings() ([]awa.Sighting, error) { return []awa.Sighting{{Instance: s.seen}}, nil }

func (s *server) State() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return uint64(len(s.changes))
}

func (s *server) Agent(string) (awa.Node, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return awa.Node{ID: 1, Maintenance: s.maintenance}, true
}

func (s *server) Page(since uint64, _ int) ([]awa.Change, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.changes[since:]), nil
}

func (s *server) Wait(ctx context.Context, _ uint64) error {
	s.mu.Lock()
	changed := s.changed
	s.mu.Unlock()
	select {
	case <-changed:
	case <-ctx.Done():
	}
	return ctx.Err()
}

const (
	justCrashed = "back in b for 0s after 1m0s"
	noReason    = "ended without a clean stop"
)

func TestDetector_afterKill(t *testing.T) {
	for name, c := range map[string]struct {
		between func(s *server)
		boot    string // of the next start; "" means b
		want    string
	}{
		"another boot":  {want: justCrashed},
		"the same boot": {boot: "a", want: noReason},
		"systemd's reason": {between: func(s *server) { s.note("a oom-kill KILL\n") }, boot: "a",
			want: "was killed (out of memory)"},
		"a clean reboot after the kill": {between: func(s *server) { s.note("a signal KILL\n") },
			want: "was killed (signal KILL)"},
		"a note on a full disk":          {between: func(s *server) { s.note("") }, want: noReason},
		"a note that is unsafe to print": {between: func(s *server) { s.note("a signal \x1b[0m") }, want: noReason},
		"a failed start after the crash": {between: func(s *server) { s.note("b exit-code 78\n") }, want: justCrashed},
		"a full disk after the crash":    {between: (*server).blockWrites, want: justCrashed},
		"another machine":                {between: func(s *server) { s.cfg.Machine = "two" }},
		"a released version has run":     {between: func(s *server) { s.seen = "released" }},
		"a damaged record": {between: func(s *server) {
			testaid.NoError(s.t, os.WriteFile(s.path(), []byte("{"), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(s *server) {
				s.kill()
				if c.between != nil {
					c.between(s)
				}
				s.boot(cmp.Or(c.boot, "b"))
				s.start()
				s.want(c.want)
			})
		})
	}
}

func TestDetector_noCrash(t *testing.T) {
	for name, before := range map[string]func(s *server){
		"a clean stop": func(s *server) { s.stop() },
		"a clean stop on a full disk": func(s *server) {
			s.blockWrites()
			s.stop()
		},
		"a kill, a restart on a full disk, and a clean stop": func(s *server) {
			s.blockWrites()
			s.crash("a")
			s.stop()
		},
		"an unknown boot id now": func(s *server) {
			s.crash("")
			s.want("")
			s.stop()
		},
		"a copy made while it ran": func(s *server) {
			text, err := os.ReadFile(s.path())
			testaid.NoError(s.t, err)
			born := host.FileID(s.path())
			s.stop()
			for isSame := true; isSame; isSame = host.FileID(s.path()) == born { // birth times advance in clock ticks
				os.Rename(s.path(), s.path()+".old")
				testaid.NoError(s.t, os.WriteFile(s.path(), text, 0o600))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(s *server) {
				before(s)
				s.boot("b")
				s.start()
				s.want("")
			})
		})
	}
}

func TestDetector_crashLastsForItsPeriod(t *testing.T) {
	withServer(t, func(s *server) {
		s.crash("b")
		advance(10 * time.Minute)
		s.stop()
		s.start()
		s.want("back in b for 10m0s after 1m0s")
		s.stop()
		advance(time.Hour)
		s.boot("c")
		s.start()
		s.want("back in b for 1h11m0s after 1m0s")
		advance(awa.CrashShownPeriod - 71*time.Minute)
		s.want("")
	})
}

func TestDetector_killDoesNotHideALaterCrash(t *testing.T) {
	withServer(t, func(s *server) {
		s.note("a watchdog ABRT\n")
		s.crash("a")
		s.want("hung and was killed (systemd's watchdog)")
		s.crash("b")
		s.want(justCrashed)
	})
}

func TestDetector_recordsOnceTheDiskHasRoom(t *testing.T) {
	withServer(t, func(s *server) {
		s.stop()
		s.blockWrites()
		s.start()
		testaid.NoError(s.t, os.RemoveAll(s.path()+".new"))
		advance(retryAfter + time.Second)
		s.crash("b")
		s.want(justCrashed)
	})
}

func TestDetector_idleWritesNothing(t *testing.T) {
	withServer(t, func(s *server) {
		s.crash("b")
		testaid.NoError(s.t, os.Remove(s.path()))
		advance(48 * time.Hour)
		if _, err := os.Stat(s.path()); err == nil {
			s.t.Error("the record was written again")
		}
	})
}

func TestDetector_wrongClockAtBoot(t *testing.T) {
	for ahead, want := range map[time.Duration]string{
		-20 * 365 * 24 * time.Hour: "back in b for 0s",
		48 * time.Hour:             "back in b for 0s after 48h1m0s",
	} {
		withServer(t, func(s *server) {
			s.kill()
			s.setClock(ahead)
			s.boot("b")
			s.start()
			s.want(want)
			advance(time.Minute)
			s.stop()
			s.setClock(0)
			s.start()
			s.want("back in b for 1m0s after 1m0s")
		})
	}
}

func TestDetector_maintenance(t *testing.T) {
	const dismissed = justCrashed + ", dismissed"
	t.Run("dismisses for good, but not the next crash", func(t *testing.T) {
		withServer(t, func(s *server) {
			s.crash("b")
			s.maintain(time.Hour, 0)
			s.want(dismissed)
			s.stop()
			s.start()
			s.want(dismissed)
			s.crash("c")
			s.want("back in c for 0s after 1m0s")
		})
	})
	t.Run("at the time of the crash", func(t *testing.T) {
		withServer(t, func(s *server) {
			s.maintain(time.Second)
			s.crash("b")
			s.want(dismissed)
		})
	})
	t.Run("that ended before the crash", func(t *testing.T) {
		withServer(t, func(s *server) {
			s.maintain(time.Minute)
			advance(2 * time.Minute)
			s.crash("b")
			s.want(justCrashed)
		})
	})
}
