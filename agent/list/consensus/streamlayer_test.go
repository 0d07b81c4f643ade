package consensus

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/test/support/testaid"
)

// isPeerClosed reports whether the other end of a connection was closed.
func isPeerClosed(c net.Conn) bool {
	c.SetReadDeadline(time.Now().Add(time.Second))
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// The stream layer passes inbound and outbound streams to Raft. Both drop and Close close all of them.
func TestStreamLayer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var there []net.Conn
		s := newStreamLayer("me", neverHangs, func(context.Context, string) (net.Conn, error) {
			a, b := net.Pipe()
			there = append(there, b)
			return a, nil
		})
		out, err := s.Dial("you", time.Second)
		testaid.NoError(t, err)
		here, other := net.Pipe()
		go s.accept(here)
		if _, err := s.Accept(); err != nil {
			t.Fatal(err)
		}
		if n := s.drop(); n != 2 || !isPeerClosed(there[0]) || !isPeerClosed(other) {
			t.Errorf("it dropped %d streams of 2", n)
		}
		out.Close()
		if out, err = s.Dial("you", time.Second); err != nil {
			t.Fatal(err)
		}
		out.Close()
		if n := s.drop(); n != 0 {
			t.Errorf("it dropped %d streams that raft had closed", n)
		}

		waiting, far := net.Pipe()
		go s.accept(waiting) // raft never accepts this one
		synctest.Wait()
		s.Close()
		if !isPeerClosed(far) {
			t.Error("a stream that nobody took is open")
		}
		if _, err := s.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept ended with %v", err)
		}
		if _, err := s.Dial("you", time.Second); !errors.Is(err, net.ErrClosed) || !isPeerClosed(there[2]) {
			t.Errorf("a dial after the end ended with %v", err)
		}
	})
}

// A stream that is being dialed during a drop is closed too, because it may use the old keys.
func TestStreamLayer_dropWhileDialling(t *testing.T) {
	here, there := net.Pipe()
	var s *streamLayer
	s = newStreamLayer("me", neverHangs, func(context.Context, string) (net.Conn, error) {
		s.drop()
		return here, nil
	})
	defer s.Close()
	if _, err := s.Dial("you", time.Minute); !errors.Is(err, net.ErrClosed) || !isPeerClosed(there) {
		t.Errorf("the dial ended with %v", err)
	}
}

func neverHangs() bool { return false }
