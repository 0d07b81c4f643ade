package disks

import (
	"context"
	"log/slog"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// server is a Monitor with fake disks: the agent's own, /home and /var/log.
type server struct {
	*Monitor
	t           *testing.T
	full        []string      // directories without space
	hung        chan struct{} // if set, /home answers only when it is closed
	listError   error
	writeFailed bool
	writeError  error
	writes      int
}

func newServer(t *testing.T) *server {
	s := &server{t: t}
	s.Monitor = New(Config{}, dataDir, s, slog.New(slog.DiscardHandler))
	s.collector.list = func() ([]fileSystem, error) {
		if s.listError != nil {
			return nil, s.listError
		}
		return fileSystemsOf(tableOf("a /home ext4 rw rw", "b /var/log ext4 rw rw"), dataDir), nil
	}
	s.collector.ask = func(dir string) answer {
		if dir == "/home" && s.hung != nil {
			<-s.hung
			return answer{}
		}
		if slices.Contains(s.full, dir) {
			return answer{bytes: 1 << 30}
		}
		return answer{}
	}
	return s
}

func (s *server) WriteFailed() bool { return s.writeFailed }

func (s *server) Room() error {
	s.writes++
	return s.writeError
}

// after takes some looks, and checks the detail of a code.
func (s *server) after(looks int, code awa.HealthCode, want string) {
	s.t.Helper()
	for range looks {
		s.look(s.t.Context(), confirmations)
		synctest.Wait()
	}
	if got := s.Faults()[code].Text; got != want {
		s.t.Fatalf("%s is %q, want %q", code, got, want)
	}
}

const logIsFull = "/var/log has no space left"

func TestMonitor_needsThreeLooksInARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.full = []string{"/var/log"}
		s.after(2, awa.FileSystemFull, "")
		s.full = nil
		s.after(1, awa.FileSystemFull, "")
		s.full = []string{"/var/log"}
		s.after(2, awa.FileSystemFull, "")
		s.after(1, awa.FileSystemFull, logIsFull)
		s.full = nil
		s.after(2, awa.FileSystemFull, logIsFull)
		s.after(1, awa.FileSystemFull, "")
		if s.writes != 0 {
			t.Errorf("the healthy disk got %d writes", s.writes)
		}
	})
}

func TestMonitor_believesTheFirstLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.full = []string{"/var/log", dataDir}
		s.Begin(t.Context())
		var self awa.Self
		s.Describe(&self)
		if !slices.Equal(self.Health, []awa.HealthCode{awa.DiskFull}) || self.Disks[awa.FileSystemFull] != logIsFull {
			t.Errorf("got %q and %q, want the full volume only in the second", self.Health, self.Disks)
		}
	})
}

func TestMonitor_unreadableMountTableIsNoRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.full = []string{"/var/log"}
		s.after(3, awa.FileSystemFull, logIsFull)
		s.listError = syscall.EMFILE
		s.after(3, awa.FileSystemFull, logIsFull)
		s.Ignore([]string{"/var/log"})
		s.after(3, awa.FileSystemFull, "")
	})
}

func TestMonitor_testWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fails = "writing to " + dataDir + " fails (input/output error)"
		s := newServer(t)
		s.writeFailed = true
		s.writeError = syscall.EIO
		s.after(3, awa.DiskReadOnly, fails)
		s.writeFailed = false // a small write can succeed where a larger one fails
		s.after(3, awa.DiskReadOnly, fails)
		s.writeFailed = true
		s.writeError = nil
		s.writes = 0
		s.after(5, awa.DiskReadOnly, "")
		if s.writes != 1 {
			t.Errorf("the repaired disk got %d writes, want 1", s.writes)
		}
	})
}

func TestMonitor_hungMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.full = []string{"/home"}
		s.after(3, awa.FileSystemFull, "/home has no space left")
		s.hung = make(chan struct{})
		defer close(s.hung)
		s.full = []string{"/var/log"}
		began := time.Now()
		s.after(5, awa.FileSystemFull, "/home has no space left, "+logIsFull)
		if took := time.Since(began); took != patience {
			t.Errorf("five looks took %v, want %v", took, patience)
		}
	})
}

func TestMonitor_stopsWhileAMountHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.hung = make(chan struct{})
		defer close(s.hung)
		const runFor = defaultInterval + patience/2
		ctx, cancel := context.WithTimeout(t.Context(), runFor)
		defer cancel()
		began := time.Now()
		if err := s.Run(ctx); err != nil || time.Since(began) != runFor {
			t.Errorf("Run returned %v after %v, want nil after %v", err, time.Since(began), runFor)
		}
	})
}
