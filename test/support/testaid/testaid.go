// Package testaid is what the tests of every package need and none of them
// should have an own copy of: how a test is left out, how it waits, how it
// compares outputs, reads a log and serves. It knows nothing of agents (awatest does), so that
// any package's tests may import it.
package testaid

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Skip leaves a test out, loudly: on stderr, which go test shows when all is
// well too. Where nothing may be left out (AWA_TEST_NO_SKIP=1, as in CI), the
// test fails instead.
func Skip(t testing.TB, why ...any) {
	t.Helper()
	text := "NOT TESTED: " + fmt.Sprint(why...)
	if os.Getenv("AWA_TEST_NO_SKIP") != "" {
		t.Fatal(text)
	}
	fmt.Fprintf(os.Stderr, "*** %s: %s\n", t.Name(), text)
	t.Skip(text)
}

// Tool finds a program of others, which Debian has in a package of the same
// name. Without it the test is left out.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Skip(t, name, " is not installed: test/install-debian.sh ", name)
	}
	return path
}

// Golden compares an output with the file that holds what it should be, or
// writes that file when update is true.
func Golden(t testing.TB, file, got string, update bool) {
	t.Helper()
	if update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v (go test -update writes it)", err)
	}
	if got != string(want) {
		t.Errorf("the output is not that of %s (go test -update writes it again):\n%.2000s", file, got)
	}
}

// Await waits until f returns nil, and fails the test after the longest time, which a busy machine may Stretch.
// The pauses grow with the time waited, because f often starts a process.
func Await(t testing.TB, most time.Duration, f func() error) {
	t.Helper()
	for began := time.Now(); ; <-time.After(min(max(time.Since(began)/10, 20*time.Millisecond), 500*time.Millisecond)) {
		err := f()
		if err == nil {
			return
		}
		if took := time.Since(began); took > most && took > Stretch(most) {
			t.Fatalf("after %v still: %v", most, err)
		}
	}
}

// Eventually waits until a condition holds, and fails the test when it does not for
// 20 s.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Await(t, 20*time.Second, func() error {
		if !condition() {
			return errors.New("not so: " + what)
		}
		return nil
	})
}

// Log keeps what is written to it by any number of goroutines. The zero Log
// is empty.
type Log struct {
	mu    sync.Mutex
	text  bytes.Buffer
	moved chan struct{} // closed when something more is written; nil while nobody waits
}

// Write implements io.Writer.
func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.moved != nil {
		close(l.moved)
		l.moved = nil
	}
	return l.text.Write(b)
}

// String returns all that was written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Read returns all that was written, and a channel that is closed when there is
// more.
func (l *Log) Read() (text string, more <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.moved == nil {
		l.moved = make(chan struct{})
	}
	return l.text.String(), l.moved
}

// The ports of FreeAddr are below that of agents, 25483, and below those that Linux picks for connections. Each process
// has a block of them for itself: as long as it lives, it listens at the first one.
const firstPort, portBlock, portBlocks = 12_000, 500, 24

var ownPorts = sync.OnceValues(func() (ln *net.TCPListener, err error) {
	for _, i := range rand.Perm(portBlocks) {
		ln, err = net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: firstPort + i*portBlock})
		if err == nil {
			break
		}
	}
	return ln, err
})

var nextPort atomic.Int64

// FreeAddr returns an address of loopback at which nobody listens, another one each time. No
// connection, no other process of tests and nobody who asks for any port gets it, so a program that was
// killed finds it free when it is started again, and nobody else's agents are called there.
func FreeAddr(t testing.TB) string {
	t.Helper()
	held, err := ownPorts()
	if err != nil {
		t.Fatalf("all ports of loopback are taken by other tests: %v", err)
	}
	first := held.Addr().(*net.TCPAddr).Port + 1
	for range portBlock {
		addr := fmt.Sprint("127.0.0.1:", first+int(nextPort.Add(1)%(portBlock-1)))
		if isFree(addr) {
			return addr
		}
	}
	t.Fatal("no port of loopback is free")
	return ""
}

// isFree tries to listen. No process is started meanwhile: it would inherit the listener, and keep the port for a moment.
func isFree(addr string) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	ln, err := net.Listen("tcp", addr)
	return err == nil && ln.Close() == nil
}

// Server is what Serve runs.
type Server interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
}

// Serve runs a server on a free port of loopback until the test ends, and
// returns its address. Both its ends must be without an error.
func Serve(t testing.TB, s Server) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := errors.Join(s.Shutdown(ctx), <-ended); err != nil {
			t.Errorf("the server at %v: %v", ln.Addr(), err)
		}
	})
	return ln.Addr().String()
}

// WriteProgram is os.WriteFile for a file that is to be run. No process is started meanwhile: it would inherit the open
// file for a moment, and the system refuses to run a file that is open for writing (go.dev/issue/22315).
func WriteProgram(path string, text []byte, mode os.FileMode) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, text, mode)
}

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Release reports whether the tests that only a release needs run too, as in make release-test.
func Release() bool { return os.Getenv("AWA_TEST_RELEASE") != "" }

// Seeds returns how many stories a random test plays: AWA_TEST_SEEDS, or else usual.
func Seeds(t testing.TB, usual int) int {
	t.Helper()
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("AWA_TEST_SEEDS"), strconv.Itoa(usual)))
	if err != nil {
		t.Fatal("AWA_TEST_SEEDS:", err)
	}
	return seeds
}
