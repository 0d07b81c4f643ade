package echo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

var _ probe.Echo = (*Sender)(nil).Start

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newSender returns a Sender for which a host name is a list of addresses, such as "127.0.0.1,::1".
func newSender(t *testing.T) *Sender {
	s := New(func(_ context.Context, host string) ([]string, error) { return strings.Split(host, ","), nil })
	t.Cleanup(s.Close)
	return s
}

func needSocket(t testing.TB) {
	t.Helper()
	if err := check(openSocket); err != nil {
		testaid.Skip(t, "can't open an ICMP socket (", err, "): run as root, or set net.ipv4.ping_group_range")
	}
}

func failToOpen(err error) opener {
	return func(protocol, int) (int, error) { return -1, err }
}

// start starts a ping, and returns the channel that gets its result.
func start(t *testing.T, s *Sender, host string, timeout time.Duration) <-chan error {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	result := make(chan error, 1)
	s.Start(ctx, host, func() {}, func(rtt time.Duration, err error) {
		cancel()
		if err == nil && rtt <= 0 {
			err = fmt.Errorf("round-trip time %v", rtt)
		}
		result <- err
	})
	return result
}

func wantError(t *testing.T, err error, cause awa.Cause, text string) {
	t.Helper()
	_, isPingError := errors.AsType[*awa.PingError](err)
	if !isPingError || awa.CauseOf(err) != cause || err.Error() != text {
		t.Errorf("got %v (cause %v), want %s (cause %v)", err, awa.CauseOf(err), text, cause)
	}
}

func TestStart_loopback(t *testing.T) {
	needSocket(t)
	s := newSender(t)
	if !s.Permitted() {
		t.Error("Permitted is false although Check succeeds")
	}
	for _, host := range []string{"127.0.0.1", "::ffff:127.0.0.1", "127.0.0.1,fe80::1%nowhere0"} {
		if err := <-start(t, s, host, time.Minute); err != nil {
			t.Errorf("a ping of %s: %v, want an answer", host, err)
		}
	}
}

// All pings start at once, and the receive buffer has the size that Linux grants by default.
func TestStart_losesNoReply(t *testing.T) {
	needSocket(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux answers at all of 127.0.0.0/8")
	}
	const hosts = 10_000
	s := newSender(t)
	s.open = func(proto protocol, kind int) (int, error) {
		fd, err := openSocket(proto, kind)
		if err != nil {
			return fd, err
		}
		return fd, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUF, 208<<10)
	}
	var results []<-chan error
	ip := netip.MustParseAddr("127.52.0.0")
	for range hosts {
		ip = ip.Next()
		results = append(results, start(t, s, ip.String(), time.Minute))
	}
	for _, result := range results {
		testaid.NoError(t, <-result)
	}
	if s.v4.seq != hosts || len(s.requests.pending) != 0 {
		t.Errorf("%d requests for %d hosts, and %d are still remembered; want one each, and none left",
			s.v4.seq, hosts, len(s.requests.pending))
	}
}

// The poller reports nothing here, as in a process that gets no processor time.
func TestStart_unreadReplyCounts(t *testing.T) {
	needSocket(t)
	s := newSender(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.v4.read = func(fd int, proto protocol) {
		if ctx.Err() != nil {
			s.requests.readReplies(fd, proto)
		}
	}
	_, err := s.ping(ctx, "127.0.0.1", func() {
		testaid.Await(t, time.Minute, func() error {
			_, _, err := syscall.Recvfrom(s.v4.readers[0].fd, make([]byte, 1), syscall.MSG_PEEK)
			return err
		})
		cancel()
	})
	testaid.NoError(t, err)
}

func TestStart_noSocket(t *testing.T) {
	for name, c := range map[string]struct {
		err     error
		timeout time.Duration
	}{
		"a lasting failure ends the ping at once": {syscall.EPERM, time.Hour},
		"a shortage lasts until the deadline":     {syscall.EMFILE, 500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSender(t)
			s.open = failToOpen(c.err)
			err := <-start(t, s, "127.0.0.1", c.timeout)
			wantError(t, err, awa.CauseCantPing, "connect: can't send ping: "+c.err.Error())
			if s.Permitted() {
				t.Error("Permitted = true, want false")
			}
		})
	}
}

func TestStart_retriesAfterShortage(t *testing.T) {
	needSocket(t)
	s := newSender(t)
	failed := false
	s.open = func(proto protocol, kind int) (int, error) {
		if !failed {
			failed = true
			return -1, syscall.EMFILE
		}
		return openSocket(proto, kind)
	}
	testaid.NoError(t, <-start(t, s, "127.0.0.1", time.Minute))
}

func TestStart_noTimeLeft(t *testing.T) {
	err := <-start(t, newSender(t), "127.0.0.1", 0)
	wantError(t, err, awa.CauseCantPing, "connect: can't send ping: too little time was left for an answer")
}

func TestStart_lookupFails(t *testing.T) {
	for name, c := range map[string]struct {
		err   error
		cause awa.Cause
		text  string
	}{
		"unknown name": {awa.ErrNoSuchHost, awa.CauseNoSuchHost, "resolve: no such host"},
		"shortage": {awa.Faultf(awa.ErrShortage, "too many open files"), awa.CauseCantPing,
			"connect: can't send ping: too many open files"},
	} {
		t.Run(name, func(t *testing.T) {
			s := New(func(context.Context, string) ([]string, error) {
				return nil, &awa.PingError{Stage: awa.StageResolve, Err: c.err}
			})
			defer s.Close()
			wantError(t, <-start(t, s, "ups1", time.Minute), c.cause, c.text)
		})
	}
}

func TestClose_endsAllPings(t *testing.T) {
	s := New(func(ctx context.Context, _ string) ([]string, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	s.open = failToOpen(syscall.EMFILE)
	results := []<-chan error{start(t, s, "ups1", time.Hour), start(t, s, "127.0.0.1", time.Hour)}
	s.Close()
	results = append(results, start(t, s, "ups1", time.Hour), start(t, s, "127.0.0.1", time.Hour))
	for _, result := range results {
		wantError(t, <-result, awa.CauseCantPing, "connect: can't send ping: "+net.ErrClosed.Error())
	}
}

// BenchmarkStart keeps 128 pings of a loopback address pending.
func BenchmarkStart(b *testing.B) {
	needSocket(b)
	s := New(nil)
	defer s.Close()
	slots := make(chan struct{}, 128)
	b.ReportAllocs()
	for b.Loop() {
		slots <- struct{}{}
		s.Start(b.Context(), "127.0.0.1", func() {}, func(time.Duration, error) { <-slots })
	}
}

func FuzzParseReply(f *testing.F) {
	request, err := icmp4().marshalRequest(1, 2, 3)
	testaid.NoError(f, err)
	f.Add(request)
	f.Add([]byte{0x4f, 0, 0, 0})
	f.Add([]byte{0, 0, 0, 0, 0, 1, 0, 2, 3})
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, packet []byte) {
		for _, proto := range []protocol{icmp4(), icmp6()} {
			_, isReply := proto.parseReply(packet)
			if isReply && len(packet) < 8+tokenSize {
				t.Errorf("%x is too short for a reply", packet)
			}
		}
	})
}
