// Package testaid has helpers for the tests of every package: skipping, waiting, comparing output,
// reading logs and running servers. Unlike awatest it doesn't depend on the agent, so any package's
// tests can import it.
package testaid

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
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

// Skip skips a test and says so on stderr, which go test shows even on success. If skipping is
// forbidden (AWA_TEST_NO_SKIP=1, as in CI), the test fails instead.
func Skip(t testing.TB, why ...any) {
	t.Helper()
	text := "NOT TESTED: " + fmt.Sprint(why...)
	if os.Getenv("AWA_TEST_NO_SKIP") != "" {
		t.Fatal(text)
	}
	fmt.Fprintf(os.Stderr, "*** %s: %s\n", t.Name(), text)
	t.Skip(text)
}

// Tool returns the path of an external program whose Debian package has the same name. It skips the
// test if the program is missing.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Skip(t, name, " is not installed: test/install-debian.sh ", name)
	}
	return path
}

// Golden compares output with a golden file, or rewrites the file if update is true.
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

// Await waits until f returns nil. It fails the test after the timeout, which is stretched on a busy machine.
// The polling interval grows over time, because f often starts a process.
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

// Eventually waits until a condition is true, and fails the test after 20 s.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	Await(t, 20*time.Second, func() error {
		if !condition() {
			return errors.New("not so: " + what)
		}
		return nil
	})
}

// Log collects output from any number of goroutines. The zero Log is empty.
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

// FreeAddr's ports lie below the agent's port, 25483, and below Linux's ephemeral ports. Each process reserves a block
// of them by listening on the block's first port until it exits.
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

// FreeAddr returns a new unused loopback address on each call. Outgoing connections, other test
// processes and listeners on port 0 never get it. So a killed program finds it free on restart, and no
// other test's agent answers there.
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

// isFree reports whether it can listen on addr. It blocks forks meanwhile, because a child would inherit the listener
// and briefly hold the port.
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

// Serve runs a server on a free loopback port until the test ends, and returns its address. Serving
// and shutting down must both succeed.
func Serve(t testing.TB, s Server) (addr string) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	accepting := make(chan struct{})
	noteAccept := sync.OnceFunc(func() { close(accepting) })
	go func() {
		defer noteAccept()
		ended <- s.Serve(watchedListener{ln, noteAccept})
	}()
	t.Cleanup(func() {
		<-accepting // fasthttp ignores a Shutdown that comes before Serve
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := errors.Join(s.Shutdown(ctx), <-ended); err != nil {
			t.Errorf("the server at %v: %v", ln.Addr(), err)
		}
	})
	return ln.Addr().String()
}

// watchedListener calls onAccept at the start of each Accept.
type watchedListener struct {
	net.Listener
	onAccept func()
}

// Accept implements net.Listener.
func (l watchedListener) Accept() (net.Conn, error) {
	l.onAccept()
	return l.Listener.Accept()
}

// WriteProgram is os.WriteFile for an executable. It blocks forks meanwhile, because a child would briefly inherit the
// open file, and the kernel refuses to run a file that is open for writing (go.dev/issue/22315).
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

// Release reports whether to run the release-only tests too, as make release-test does.
func Release() bool { return os.Getenv("AWA_TEST_RELEASE") != "" }

// ReleaseOnly skips a test outside of make release-test.
func ReleaseOnly(t testing.TB) {
	t.Helper()
	if !Release() {
		t.Skip("only make release-test runs this test, or AWA_TEST_RELEASE=1")
	}
}

// Slow skips a test under go test -short. It is for tests that take seconds.
func Slow(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("too slow for -short")
	}
}

// EnvChild is the environment variable with which a test starts its own binary in another role.
const EnvChild = "AWA_TEST_CHILD"

// Seeds returns how many seeds a randomized test runs: AWA_TEST_SEEDS if set, otherwise usual.
func Seeds(t testing.TB, usual int) int {
	t.Helper()
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("AWA_TEST_SEEDS"), strconv.Itoa(usual)))
	if err != nil {
		t.Fatal("AWA_TEST_SEEDS:", err)
	}
	return seeds
}

// SeedRange yields the seeds of a random test. They start at AWA_TEST_SEED, by default at 0.
func SeedRange(t testing.TB, count int) iter.Seq[uint64] {
	t.Helper()
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("AWA_TEST_SEED"), "0"), 10, 64)
	if err != nil {
		t.Fatal("AWA_TEST_SEED:", err)
	}
	return func(yield func(uint64) bool) {
		for i := range uint64(count) {
			if !yield(first + i) {
				return
			}
		}
	}
}
