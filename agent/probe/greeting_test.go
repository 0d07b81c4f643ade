package probe

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// watchMutePort watches a server that never greets, and returns the last result and how long each connection lasted.
func watchMutePort(t *testing.T, c Call, d time.Duration) (last Result, lasted []time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithCancel(t.Context())
		closed := make(chan time.Duration, 100)
		prober := NewTable(life, Config{
			Connect: func(_ context.Context, _ string, _ []awa.Port, done func(time.Duration, error)) { go done(0, nil) },
			Echo: func(_ context.Context, _ string, _ func(), done func(time.Duration, error)) {
				go done(0, awa.ErrCantPing)
			},
			Open: func(context.Context, string, awa.Port) (net.Conn, error) {
				client, server := net.Pipe()
				opened := time.Now()
				go func() {
					io.Copy(io.Discard, server)
					closed <- time.Since(opened)
				}()
				return client, nil
			},
		})[awa.KindTCP]
		for range d / awa.DefaultWatch {
			ctx, cancel := context.WithTimeout(life, fullAttempt)
			result := make(chan Result, 1)
			prober(ctx, c, func(r Result) { result <- r })
			<-time.After(awa.DefaultWatch)
			cancel()
			last = <-result
		}
		end()
		synctest.Wait()
		for len(closed) > 0 {
			lasted = append(lasted, <-closed)
		}
	})
	return last, lasted
}

func TestGreeting_whoWaitsHowLong(t *testing.T) {
	ssh := awa.Node{Host: "db1"}.WithTCP([]awa.Port{22})
	sshAndMore := ssh.WithTCP([]awa.Port{22, 443})
	const held = time.Minute + longestWait
	for name, c := range map[string]struct {
		call        Call
		err         error
		connections int
		firstLasts  time.Duration
	}{
		"it has never greeted": {Call{Node: ssh, AwaitsGreeting: true}, nil, 5, time.Minute},
		"it has greeted":       {Call{Node: ssh, AwaitsGreeting: true, HasGreeted: true}, errNoGreeting, 5, held},
		"a new second watcher": {Call{Node: ssh}, nil, 1, time.Minute},
		"a second watcher":     {Call{Node: ssh, HasGreeted: true}, nil, 0, 0},
		"another misses it":    {Call{Node: ssh, LacksGreeting: true}, errNoGreeting, 5, held},
		"a spare":              {Call{Node: ssh, IsSpare: true}, nil, 0, 0},
		"a spare abstains":     {Call{Node: ssh, IsSpare: true, LacksGreeting: true}, ErrNotYet, 0, 0},
		"two ports":            {Call{Node: sshAndMore, AwaitsGreeting: true, HasGreeted: true}, nil, 0, 0},
	} {
		last, lasted := watchMutePort(t, c.call, 70*time.Minute)
		if last.Err != c.err || len(lasted) != c.connections || (len(lasted) > 0 && lasted[0] != c.firstLasts) {
			t.Errorf("%s: got %v after connections of %v, want %v after %d, the first of %v",
				name, last.Err, lasted, c.err, c.connections, c.firstLasts)
		}
	}
}

// After a thaw, sshd would log a connection that was closed in the ordinary way.
func TestGreeting_abandonedConnectionIsReset(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	testaid.NoError(t, err)
	server, err := listener.Accept()
	testaid.NoError(t, err)
	defer server.Close()
	life, end := context.WithCancel(t.Context())
	end()
	newTCP(life, Config{}, nil).awaitGreeting(client, &greeting{}, true)
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the server reads %v, want a reset", err)
	}
}
