package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
	"are-we-alive/test/support/testaid"
)

const slowAddr = "10.0.0.1:1"

// slowAgent simulates an agent, and what the kernel knows about the connections to it. It needs a synctest bubble.
type slowAgent struct {
	*Client
	t     *testing.T
	began time.Time

	handshakeTime, replyTime   atomic.Int64 // durations
	handshakes, requests, open atomic.Int32
	deadUpTo                   atomic.Int32 // the connections up to this number lose all packets
	isDown                     atomic.Bool  // no new connection is accepted
}

// numberedConn is the client's end of a connection to a slowAgent.
type numberedConn struct {
	net.Conn
	number int32
}

// withSlowAgent runs a test with a client that has one kept connection. The counters and the time begin after that.
func withSlowAgent(t *testing.T, cfg ClientConfig, test func(*slowAgent)) {
	synctest.Test(t, func(t *testing.T) {
		a := &slowAgent{t: t}
		var dials atomic.Int32
		cfg.Dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
			if a.isDown.Load() {
				return nil, wait(ctx, never)
			}
			near, far := net.Pipe()
			conn := numberedConn{near, dials.Add(1)}
			a.open.Add(1)
			go a.serve(far, conn.number)
			return conn, nil
		}
		cfg.Secure = func(ctx context.Context, conn net.Conn, _, _ string) (net.Conn, error) {
			a.handshakes.Add(1)
			if err := wait(ctx, time.Duration(a.handshakeTime.Load())); err != nil {
				conn.Close()
				return nil, err
			}
			return conn, nil
		}
		a.Client = NewClient(cfg)
		defer a.Close()
		a.deliveryOf = func(conn net.Conn) socket.Delivery {
			if limited, ok := conn.(*permitConn); ok {
				conn = limited.Conn
			}
			if conn.(numberedConn).number <= a.deadUpTo.Load() {
				return socket.Unconfirmed
			}
			return socket.Received
		}
		mustPing(t, a.Client, slowAddr, false)
		a.handshakes.Store(0)
		a.requests.Store(0)
		a.began = time.Now()
		test(a)
	})
}

// serve answers a ping with its number, as the list's state.
func (a *slowAgent) serve(conn net.Conn, number int32) {
	defer a.open.Add(-1)
	request := make([]byte, 4096)
	for {
		if _, err := conn.Read(request); err != nil {
			return
		}
		body := strings.Replace(goodPing, `"db_state":2`, fmt.Sprint(`"db_state":`, a.requests.Add(1)), 1)
		if strings.HasPrefix(string(request), methodPost) {
			body = goodProbe
		}
		conn.SetReadDeadline(time.Now().Add(time.Duration(a.replyTime.Load())))
		if _, err := conn.Read(request); !awa.IsTimeout(err) {
			return // the client has closed it
		}
		conn.SetReadDeadline(time.Time{})
		if number > a.deadUpTo.Load() {
			io.WriteString(conn, httpAnswer(200, "", body))
		}
	}
}

func (a *slowAgent) repliesAfter(d time.Duration) { a.replyTime.Store(int64(d)) }

// at waits until a time since the test began, and until all that is due has happened.
func (a *slowAgent) at(d time.Duration) {
	<-time.After(time.Until(a.began.Add(d)))
	synctest.Wait()
}

func (a *slowAgent) want(handshakes, requests, open int32) {
	a.t.Helper()
	got := [3]int32{a.handshakes.Load(), a.requests.Load(), a.open.Load()}
	if want := [3]int32{handshakes, requests, open}; got != want {
		a.t.Errorf("handshakes, requests and open connections after %v: %v, want %v", time.Since(a.began), got, want)
	}
}

// outcome is the result of a ping to a slowAgent.
type outcome struct {
	answer       uint64    // the number of the request that was answered
	stage        awa.Stage // of a timeout
	at, waited   time.Duration
	isUnexpected bool
}

// start starts an attempt, and awaits its overtime.
func (a *slowAgent) start(ctx context.Context, fresh, isSecond bool, done func(outcome)) {
	notes := &socket.Attempt{IsFresh: fresh, IsSecond: isSecond}
	a.StartPing(ctx, slowAddr, notes, func(self awa.Self, err error) {
		if late, ok := errors.AsType[awa.Overtime](err); ok {
			self, err = late.Await(context.Background())
		}
		o := outcome{at: time.Since(a.began)}
		switch {
		case err == nil:
			o.answer = self.State
			o.waited = notes.Waited
		case awa.IsTimeout(err):
			o.stage = awa.StageOf(err)
		default:
			o.isUnexpected = true
		}
		done(o)
	})
}

// ping pings as a sweep does: for a second, and with a second attempt after 300 ms. The first answer counts, or else the
// first failure.
func (a *slowAgent) ping(fresh bool) <-chan outcome {
	result := make(chan outcome, 1)
	var first sync.Once
	ctx, cancel := context.WithTimeout(context.Background(), awa.DefaultPingTimeout)
	done := func(o outcome) {
		first.Do(func() { result <- o })
		cancel()
	}
	a.start(ctx, fresh, false, done)
	time.AfterFunc(300*ms, func() {
		if ctx.Err() == nil {
			a.start(ctx, true, true, func(o outcome) {
				if o.answer != 0 {
					done(o)
				}
			})
		}
	})
	return result
}

func (a *slowAgent) wantOutcome(of <-chan outcome, want outcome) {
	a.t.Helper()
	if got := <-of; got != want {
		a.t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPing_lateAnswersCostNoHandshake(t *testing.T) {
	for _, every := range []time.Duration{250 * ms, 700 * ms, 1900 * ms, 5 * time.Second} {
		t.Run(fmt.Sprint("a ping every ", every), func(t *testing.T) {
			withSlowAgent(t, ClientConfig{}, func(a *slowAgent) {
				a.repliesAfter(2 * time.Second)
				for now := time.Duration(0); now < time.Minute; now += every {
					a.at(now)
					result := a.ping(false)
					go func() {
						if o := <-result; o.stage != awa.StageReply {
							t.Errorf("a ping ends with %+v, want a timeout", o)
						}
					}()
				}
				a.at(70 * time.Second)
				if n := a.requests.Load(); n > 31 {
					t.Errorf("the agent got %d pings in a minute, so they overlapped", n)
				}
				a.want(0, a.requests.Load(), 1)
			})
		})
	}
}

func TestPing_late(t *testing.T) {
	const second = time.Second
	for name, test := range map[string]func(*slowAgent){
		"it gets no second attempt": func(a *slowAgent) {
			a.repliesAfter(600 * ms)
			a.wantOutcome(a.ping(false), outcome{answer: 1, at: 600 * ms})
			a.at(5 * second)
			a.want(0, 1, 1)
		},
		"a dead connection gets its second attempt": func(a *slowAgent) {
			a.deadUpTo.Store(1)
			a.wantOutcome(a.ping(false), outcome{answer: 2, at: 300 * ms})
			a.at(300 * ms)
			a.want(1, 2, 1)
		},
		"a second attempt leaves the first 300 ms from when it was sent": func(a *slowAgent) {
			a.deadUpTo.Store(1)
			ctx, cancel := context.WithTimeout(a.t.Context(), second)
			defer cancel()
			a.start(ctx, false, false, func(outcome) {})
			a.at(20 * ms)
			result := make(chan outcome)
			a.start(ctx, true, true, func(o outcome) { result <- o })
			a.wantOutcome(result, outcome{answer: 2, at: 300 * ms, waited: 280 * ms})
		},
		"a dead server doesn't look hung to a second attempt that has waited": func(a *slowAgent) {
			a.deadUpTo.Store(1)
			a.isDown.Store(true)
			a.ping(false)
			a.at(100 * ms)
			ctx, cancel := context.WithTimeout(a.t.Context(), 700*ms)
			defer cancel()
			result := make(chan outcome)
			a.start(ctx, true, true, func(o outcome) { result <- o })
			a.wantOutcome(result, outcome{stage: awa.StageConnect, at: 800 * ms})
			a.at(second)
		},
		"a hung agent doesn't look dead to a ping with little time left to connect": func(a *slowAgent) {
			a.repliesAfter(never)
			a.ping(false)
			a.at(maxFlight - 900*ms)
			a.isDown.Store(true)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: maxFlight + 100*ms})
		},
		"a caller that comes back after more than 10 s still keeps the connection": func(a *slowAgent) {
			a.repliesAfter(15*second + ms)
			ctx, cancel := context.WithTimeout(a.t.Context(), 15*second)
			defer cancel()
			a.start(ctx, false, false, func(outcome) {})
			a.at(20 * second)
			a.want(0, 1, 1)
		},
		"a dead server keeps no connection": func(a *slowAgent) {
			a.deadUpTo.Store(100)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: second})
			a.at(second)
			a.want(1, 2, 0)
		},
		"a connection that dies later holds nothing back": func(a *slowAgent) {
			a.repliesAfter(never)
			a.ping(false)
			a.at(2100 * ms)
			waiting := a.ping(false)
			a.at(2200 * ms)
			a.deadUpTo.Store(1)
			a.repliesAfter(0)
			if o := <-waiting; o.answer < 2 || o.at > 2500*ms {
				a.t.Errorf("got %+v, want an answer within 300 ms", o)
			}
		},
		"a hung agent times out as usual, and keeps its connection for 10 s": func(a *slowAgent) {
			a.repliesAfter(never)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: second})
			a.at(5 * second)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: 6 * second})
			a.at(maxFlight - ms)
			a.want(0, 1, 1)
			a.at(maxFlight)
			a.want(0, 1, 0)
		},
		"waiting pings share a new one, and learn how long they waited": func(a *slowAgent) {
			a.repliesAfter(2 * second)
			a.ping(false)
			a.at(1200 * ms)
			a.repliesAfter(10 * ms)
			early := a.ping(false)
			a.at(1900 * ms)
			later := a.ping(false)
			a.wantOutcome(early, outcome{answer: 2, at: 2010 * ms, waited: 800 * ms})
			a.wantOutcome(later, outcome{answer: 2, at: 2010 * ms, waited: 100 * ms})
			a.at(5 * second)
			a.want(0, 2, 1)
		},
		"a ping that has waited gets its full time": func(a *slowAgent) {
			a.repliesAfter(900 * ms)
			a.ping(false)
			a.at(400 * ms)
			a.wantOutcome(a.ping(false), outcome{answer: 2, at: 1800 * ms, waited: 500 * ms})
			a.want(0, 2, 1)
		},
		"and no more than that": func(a *slowAgent) {
			a.repliesAfter(1100 * ms)
			a.ping(false)
			a.at(400 * ms)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: 2100 * ms})
		},
		"a ping that is not late holds nothing back": func(a *slowAgent) {
			a.repliesAfter(200 * ms)
			a.ping(false)
			a.at(100 * ms)
			a.wantOutcome(a.ping(false), outcome{answer: 2, at: 300 * ms})
		},
		"a fresh ping opens its connection at once, and its answer ends the wait": func(a *slowAgent) {
			a.repliesAfter(never)
			a.ping(false)
			a.at(2 * second)
			a.repliesAfter(0)
			a.wantOutcome(a.ping(true), outcome{answer: 2, at: 2 * second})
			a.wantOutcome(a.ping(false), outcome{answer: 3, at: 2 * second})
			a.want(1, 3, 2)
		},
		"a slow handshake keeps its connection": func(a *slowAgent) {
			a.CloseIdle()
			a.handshakeTime.Store(int64(8 * second))
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageTLS, at: second})
			a.at(5 * second)
			a.wantOutcome(a.ping(true), outcome{stage: awa.StageTLS, at: 6 * second})
			a.at(9 * second)
			a.wantOutcome(a.ping(false), outcome{answer: 2, at: 9 * second})
			a.want(1, 2, 1)
		},
		"a handshake that never ends loses it after 10 s": func(a *slowAgent) {
			a.CloseIdle()
			a.handshakeTime.Store(int64(never))
			a.ping(false)
			a.at(maxFlight - ms)
			a.want(1, 0, 1)
			a.at(maxFlight)
			a.want(1, 0, 0)
		},
		"Close ends it": func(a *slowAgent) {
			a.repliesAfter(never)
			<-a.ping(false)
			a.Close()
			a.at(second)
			a.want(0, 1, 0)
		},
		"CloseIdle ends it after its answer": func(a *slowAgent) {
			a.repliesAfter(2 * second)
			<-a.ping(false)
			a.CloseIdle()
			a.at(2 * second)
			a.want(0, 1, 0)
		},
		"a system that doesn't know of deliveries holds and keeps nothing": func(a *slowAgent) {
			a.deliveryOf = socket.DeliveryOf
			a.repliesAfter(2 * second)
			a.wantOutcome(a.ping(false), outcome{stage: awa.StageReply, at: second})
			a.at(second)
			a.want(1, 2, 0)
		},
	} {
		t.Run(name, func(t *testing.T) { withSlowAgent(t, ClientConfig{}, test) })
	}
}

func TestPing_lateConnectionGivesWayAtMaxOpen(t *testing.T) {
	withSlowAgent(t, ClientConfig{MaxOpen: 1}, func(a *slowAgent) {
		a.repliesAfter(never)
		pingOnce(a.t, a.Client, slowAddr)
		a.repliesAfter(0)
		testaid.NoError(a.t, pingOnce(a.t, a.Client, "10.0.0.2:1"))
	})
}

func TestOpinions_lateAnswerKeepsItsConnection(t *testing.T) {
	for name, handshakes := range map[string]int32{"a kept connection": 0, "a slow handshake": 1} {
		t.Run(name, func(t *testing.T) {
			withSlowAgent(t, ClientConfig{}, func(a *slowAgent) {
				if handshakes > 0 {
					a.CloseIdle()
					a.handshakeTime.Store(int64(2 * time.Second))
				}
				ask := func() ([]awa.Opinion, error) {
					ctx, cancel := context.WithTimeout(a.t.Context(), time.Second)
					defer cancel()
					return a.Probe(ctx, slowAddr, []uint64{7}, 0)
				}
				a.repliesAfter(2 * time.Second)
				if _, err := ask(); !awa.IsTimeout(err) || time.Since(a.began) != time.Second {
					a.t.Errorf("after %v, the error is %v", time.Since(a.began), err)
				}
				a.at(5 * time.Second)
				a.repliesAfter(0)
				if all, err := ask(); err != nil || len(all) != 1 {
					a.t.Errorf("the next question gets %v, %v", all, err)
				}
				a.want(handshakes, 2, 1)
			})
		})
	}
}
