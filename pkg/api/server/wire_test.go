package server

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
)

// TestServer_slow has clients that stall, or send a byte now and then: the
// time for a whole request is bounded.
func TestServer_slow(t *testing.T) {
	const patience = 300 * time.Millisecond
	agent := newFake(t)
	addr, _ := serve(t, agent, func(s *Server) { s.http.ReadTimeout = patience })
	before := agent.state()
	whole := message("POST", "/v1/changes", `{"action":"DELETE","data":{"id":2}}`)
	for name, begin := range map[string]int{"nothing": 0, "a letter": 1, "half the head": 30,
		"half the body": len(whole) - 10} {
		for _, drip := range []bool{false, true} {
			t.Run(name+map[bool]string{true: ", then drop by drop"}[drip], func(t *testing.T) {
				t.Parallel()
				conn, err := net.Dial("tcp", addr)
				if err != nil {
					t.Fatal(err)
				}
				conn.SetDeadline(time.Now().Add(20 * time.Second))
				ended := make(chan struct{})
				start := time.Now()
				go func() {
					defer close(ended)
					all, err := io.ReadAll(conn) // a drop that comes too late causes a reset
					answered := strings.HasPrefix(string(all), "HTTP/1.1 408 ") &&
						strings.HasSuffix(string(all),
							"\r\n\r\n"+`{"error":"the request did not arrive whole within 5s","code":"bad_input"}`)
					if silent := begin == 0 && !drip; !answered && !(silent && len(all) == 0) {
						t.Errorf("%v after %q", err, all)
					}
				}()
				defer conn.Close()
				io.WriteString(conn, whole[:begin])
				tick := time.NewTicker(patience / 10)
				defer tick.Stop()
				for i := begin; ; i++ {
					select {
					case <-ended:
						if took := time.Since(start); took < patience/2 || took > testaid.Stretch(10*time.Second) {
							t.Errorf("it took %v", took)
						}
						return
					case <-tick.C:
						if drip && i < len(whole)-1 {
							io.WriteString(conn, whole[i:i+1])
						}
					}
				}
			})
		}
	}
	t.Cleanup(func() {
		if after := agent.state(); after != before {
			t.Errorf("the list was changed to\n%s", after)
		}
	})
}
