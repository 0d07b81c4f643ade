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

// closed reports whether the other end of a connection was closed.
func closed(c net.Conn) bool {
	c.SetReadDeadline(time.Now().Add(time.Second))
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// TestStreamLayer hands streams of both directions to Raft, and closes them all when it is closed or told to.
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
		if n := s.drop(); n != 2 || !closed(there[0]) || !closed(other) {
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
		go s.accept(waiting) // raft does not take it any more
		synctest.Wait()
		s.Close()
		if !closed(far) {
			t.Error("a stream that nobody took is open")
		}
		if _, err := s.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept ended with %v", err)
		}
		if _, err := s.Dial("you", time.Second); !errors.Is(err, net.ErrClosed) || !closed(there[2]) {
			t.Errorf("a dial after the end ended with %v", err)
		}
	})
}

// TestStreamLayer_dropWhileDialling keeps no stream that was begun with the keys of before.
func TestStreamLayer_dropWhileDialling(t *testing.T) {
	here, there := net.Pipe()
	var s *streamLayer
	s = newStreamLayer("me", neverHangs, func(context.Context, string) (net.Conn, error) {
		s.drop()
		return here, nil
	})
	defer s.Close()
	if _, err := s.Dial("you", time.Minute); !errors.Is(err, net.ErrClosed) || !closed(there) {
		t.Errorf("the dial ended with %v", err)
	}
}

func neverHangs() bool { return false }
