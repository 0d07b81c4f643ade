//go:build system

package faults

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
)

// service is a host with a server that answers as the documentation of ntfy says.
type service struct {
	*host
	mu     sync.Mutex
	titles []string
}

// newService makes one, and has all agents notify people by it.
func newService(c *cluster) *service {
	s := &service{host: c.net.addHost("service", 101)}
	var ln net.Listener
	s.inside(func() (err error) {
		ln, err = net.Listen("tcp", s.addr+":80")
		return err
	})
	server := &http.Server{ReadHeaderTimeout: waitMost, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		title, _, _ := strings.Cut(r.Header.Get("Title"), " after ")
		s.mu.Lock()
		s.titles = append(s.titles, title)
		s.mu.Unlock()
		io.WriteString(w, `{"id":"a","time":1,"event":"message","topic":"ops","message":"x"}`)
	})}
	go server.Serve(ln) // until Close
	c.t.Cleanup(func() { server.Close() })
	for _, a := range c.agents {
		config := fmt.Sprintf(`{"notify": "ntfy://%s/ops?disabletls=yes"}`, s.addr)
		testaid.NoError(c.t, os.WriteFile(filepath.Join(a.dir, "cluster_info.json"), []byte(config), 0o600))
		a.signal(syscall.SIGHUP)
	}
	return s
}

// await waits until people were told just that.
func (s *service) await(titles ...string) time.Duration {
	s.t.Helper()
	began := time.Now()
	testaid.Await(s.t, 4*time.Minute, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if got, want := strings.Join(s.titles, "; "), strings.Join(titles, "; "); got != want {
			return fmt.Errorf("people were told %q, want %q", got, want)
		}
		return nil
	})
	return time.Since(began)
}

// The alarm leaves by any server that has a way out. When none has, it leaves once one has again.
func TestNotify(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	s := newService(c)
	leader := c.awaitLeader()
	var others []*agent
	for _, a := range c.agents {
		if a != leader {
			others = append(others, a)
		}
	}
	s.deafTo(leader.host)
	others[0].kill()
	t.Logf("%v after the death, people hear of it by another agent", s.await(others[0].name+" is offline"))
	s.cutOff()
	others[1].kill()
	testaid.Await(t, 2*time.Minute, func() error {
		if got := c.ask(leader); !strings.Contains(got.Text, leader.name+" cannot send notifications") {
			return fmt.Errorf("%s", got.Text)
		}
		return nil
	})
	s.open()
	s.deafTo(leader.host)
	s.await(others[0].name+" is offline", others[1].name+" is offline")
	others[0].start()
	s.await(others[0].name+" is offline", others[1].name+" is offline", others[0].name+" is back")
}
