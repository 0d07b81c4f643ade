package consensus

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awatest/testaid"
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
		s := newStreamLayer("me", func(_ context.Context, uid string) (net.Conn, error) {
			if uid != "you" {
				return nil, errors.New("nobody there")
			}
			a, b := net.Pipe()
			there = append(there, b)
			return a, nil
		})
		if a := s.Addr(); a.String() != "me" || a.Network() != "awa" {
			t.Errorf("its address is %v", a)
		}
		if _, err := s.Dial("him", time.Second); err == nil || err.Error() != "nobody there" {
			t.Errorf("a failed dial ended with %v", err)
		}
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
	synctest.Test(t, func(t *testing.T) {
		release, there := make(chan bool), net.Conn(nil)
		s := newStreamLayer("me", func(context.Context, string) (here net.Conn, err error) {
			<-release
			here, there = net.Pipe()
			return here, nil
		})
		defer s.Close()
		ended := make(chan error)
		go func() {
			_, err := s.Dial("you", time.Minute)
			ended <- err
		}()
		synctest.Wait()
		s.drop()
		close(release)
		if err := <-ended; !errors.Is(err, net.ErrClosed) || !closed(there) {
			t.Errorf("the dial ended with %v", err)
		}
	})
}
