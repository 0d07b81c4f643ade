package notify

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// memory is a Memory without a disk.
type memory struct{ values sync.Map }

func (m *memory) Notified(key string) ([]byte, error) {
	value, _ := m.values.Load(key)
	b, _ := value.([]byte)
	return b, nil
}

func (m *memory) SaveNotified(key string, b []byte) error {
	m.values.Store(key, b)
	return nil
}

// office is some dispatchers with real receivers and relays, and a chat. Each agent sweeps at its own moment.
// Unlike package sim, it needs no more than a list of the dead.
type office struct {
	t      *testing.T
	chat   []config.Target
	agents []*Dispatcher
	stores []*memory

	mu          sync.Mutex
	isWalled    func(agent int) bool
	status      int // of the chat's answers; 0 accepts the message
	dead        map[int]time.Time
	connections int
	messages    []string
	attempts    []Attempt
	log         strings.Builder
}

func inOffice(t *testing.T, agents int, test func(o *office)) {
	synctest.Test(t, func(t *testing.T) {
		var c config.Setting
		testaid.NoError(t, c.UnmarshalText([]byte("generic+http://chat.test/geheim")))
		o := &office{t: t, chat: c.Targets, dead: map[int]time.Time{}, isWalled: func(int) bool { return false }}
		for i := range agents {
			o.stores = append(o.stores, &memory{})
			o.agents = append(o.agents, o.newAgent(i))
			o.agents[i].Set(Settings{Targets: o.chat})
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		for i, d := range o.agents {
			running.Go(func() { d.Run(ctx) })
			running.Go(func() { o.sweep(ctx, i) })
		}
		o.pass(time.Minute)
		test(o)
	})
}

func (o *office) Write(line []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.Write(line)
}

func (o *office) node(i int) awa.Node {
	name := fmt.Sprint("n", i+1)
	return awa.Node{ID: uint64(i + 1), Name: name, UID: name, Host: name, Port: 1}
}

func (o *office) agentAt(addr string) *Dispatcher {
	return o.agents[slices.IndexFunc(o.agents, func(d *Dispatcher) bool { return d.agent.UID+":1" == addr })]
}

func (o *office) newAgent(i int) *Dispatcher {
	return NewDispatcher(Agent{UID: o.node(i).UID, Store: o.stores[i], Clock: time.Now,
		Log:    slog.New(slog.NewTextHandler(o, nil)),
		Dial:   func(ctx context.Context, _, _ string) (net.Conn, error) { return o.dial(ctx, i) },
		Record: func(a Attempt) { o.locked(func() { o.attempts = append(o.attempts, a) }) },
		Ask: func(ctx context.Context, addr string, n awa.Notice) error {
			return o.agentAt(addr).PassOn(ctx, addr, n)
		},
		Fetch: func(_ context.Context, addr, id string) ([]byte, error) {
			ledger, _ := o.agentAt(addr).EncodedLedger(id)
			return ledger, nil
		}})
}

func (o *office) dial(ctx context.Context, agent int) (net.Conn, error) {
	o.mu.Lock()
	isWalled := o.isWalled(agent)
	o.connections++
	o.mu.Unlock()
	if isWalled {
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		<-ctx.Done()
		return nil, ctx.Err()
	}
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		if r, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(server, "HTTP/1.1 %d X\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", o.receive(string(body)))
		}
	}()
	return client, nil
}

// receive returns the status of the chat's answer to a message.
func (o *office) receive(message string) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.status != 0 {
		return o.status
	}
	o.messages = append(o.messages, message)
	return http.StatusOK
}

func (o *office) locked(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

func (o *office) diedAt(agent int) (at time.Time) {
	o.locked(func() { at = o.dead[agent] })
	return at
}

func (o *office) sweep(ctx context.Context, agent int) {
	for pause := time.Duration(agent*1700%5000) * time.Millisecond; ; pause = awa.DefaultWatch {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		if !o.diedAt(agent).IsZero() {
			continue
		}
		st := awa.ClusterStatus{Agent: o.node(agent).Name, Leader: "n1", SweptAt: time.Now()}
		sees := []uint64{}
		for i := range o.agents {
			if !o.diedAt(i).IsZero() {
				sees = append(sees, o.node(i).ID)
			}
		}
		for i, d := range o.agents {
			n := awa.NodeStatus{Node: o.node(i), Verdict: awa.Offline, Since: o.diedAt(i)}
			if n.Since.IsZero() {
				n.Verdict = awa.Online
				n.Self = &awa.Self{UID: n.Node.UID, Leader: "n1", Sees: sees, Time: time.Now().Unix()}
				d.Describe(n.Self)
			}
			st.Nodes = append(st.Nodes, n)
		}
		o.agents[agent].AddSweep(Sweep{Status: st, Findings: diagnosis.Diagnose(st, time.Now()), Interval: awa.DefaultWatch})
	}
}

// pass lets time pass, and returns the chat's messages of that time.
func (o *office) pass(d time.Duration) (messages []string) {
	<-time.After(d)
	o.locked(func() { messages, o.messages = o.messages, nil })
	return messages
}

// want lets time pass, in which the chat must get one message with each text.
func (o *office) want(d time.Duration, texts ...string) {
	o.t.Helper()
	if got := o.pass(d); !slices.EqualFunc(got, texts, strings.Contains) {
		o.t.Errorf("within %v, the chat got %q, want %q", d, got, texts)
	}
}

func (o *office) wantLogged(text string, times int) {
	o.t.Helper()
	o.locked(func() {
		log := o.log.String()
		if strings.Count(log, text) != times || strings.Contains(log, "geheim") || strings.Contains(log, o.chat[0].URL.ID()) {
			o.t.Errorf("the agents have logged\n%swant %q %d times, and no secret", log, text, times)
		}
	})
}

func TestDispatcher_wayThatHasJustClosed(t *testing.T) {
	const usual = 25 * time.Second
	for _, agents := range []int{3, 12} {
		inOffice(t, agents, func(o *office) {
			o.locked(func() {
				o.isWalled = func(agent int) bool { return agent < agents-1 }
				o.dead[1] = time.Now()
			})
			o.want(usual+20*time.Second, "n2 is offline")
			o.want(2 * time.Minute)
			o.locked(func() { clear(o.dead) })
			o.want(usual+10*time.Second, "n2 is back")
		})
	}
}

func TestDispatcher_testsReachableServiceOnceAnHour(t *testing.T) {
	const agents = 12
	inOffice(t, agents, func(o *office) {
		o.agents[0].Set(Settings{Targets: o.chat})
		total, most := 0, 0
		for range 2 * 60 {
			o.locked(func() { o.connections = 0 })
			o.want(time.Minute)
			o.locked(func() {
				total += o.connections
				most = max(most, o.connections)
			})
		}
		if total != 2*agents || most > 3 {
			t.Errorf("%d tests in 2 h, up to %d in a minute; want %d, spread out", total, most, 2*agents)
		}
	})
}

func TestDispatcher_newChannelGetsAnOpenAlarmOnce(t *testing.T) {
	for delay := range 5 {
		inOffice(t, 6, func(o *office) {
			for _, d := range o.agents {
				d.Set(Settings{Removed: config.IDs(o.chat)})
			}
			o.locked(func() { o.dead[5] = time.Now() })
			o.want(time.Minute + time.Duration(delay)*time.Second)
			for _, d := range o.agents {
				d.Set(Settings{Targets: o.chat})
			}
			o.want(2*time.Minute, "n6 is offline")
		})
	}
}

func TestDispatcher_returningServiceGetsAnAlarmOnce(t *testing.T) {
	for name, isWalled := range map[string]func(int) bool{
		"for all":          func(int) bool { return false },
		"for the last one": func(agent int) bool { return agent != 3 },
	} {
		for away := 50 * time.Second; away < 4*time.Minute; away += 7 * time.Second {
			t.Run(fmt.Sprint(name, " after ", away), func(t *testing.T) {
				inOffice(t, 5, func(o *office) {
					o.locked(func() {
						o.isWalled = func(int) bool { return true }
						o.dead[4] = time.Now()
					})
					o.want(away)
					o.locked(func() { o.isWalled = isWalled })
					o.want(75*time.Second, "n5 is offline")
					o.want(5 * time.Minute)
				})
			})
		}
	}
}

func TestDispatcher_recordsEachAttempt(t *testing.T) {
	inOffice(t, 3, func(o *office) {
		o.locked(func() {
			o.isWalled = func(agent int) bool { return agent == 0 }
			o.dead[2] = time.Now()
		})
		o.want(time.Minute, "n3 is offline")
		o.locked(func() {
			got := fmt.Sprintf("%+v", o.attempts)
			const want = "Service:generic://chat.test/… Scheme:generic Headline:n3 is offline Nodes:[n3] Relay:n2 Error:}]"
			if len(o.attempts) != 1 || !strings.HasSuffix(got, want) {
				t.Errorf("got %s, want one attempt that ends in %s", got, want)
			}
		})
	})
}

func TestDispatcher_droppedChannel(t *testing.T) {
	const lastWords, logged = "gets no more alarms", "a notification channel is gone"
	for _, gap := range []time.Duration{0, time.Second, 4 * time.Second, 7 * time.Second, 12 * time.Second, time.Minute} {
		for _, order := range [][]int{{0, 1, 2, 3}, {3, 2, 1, 0}, {1, 3, 0, 2}} {
			t.Run(fmt.Sprint("reloads ", gap, " apart ", order), func(t *testing.T) {
				inOffice(t, 4, func(o *office) {
					for _, agent := range order {
						o.want(gap)
						o.agents[agent].Set(Settings{})
					}
					o.want(2*time.Minute, lastWords)
				})
			})
		}
	}
	t.Run("another agent keeps it", func(t *testing.T) {
		inOffice(t, 2, func(o *office) {
			o.agents[0].Set(Settings{})
			o.want(time.Minute)
			o.wantLogged(logged, 0)
		})
	})
	t.Run("a command removes it", func(t *testing.T) {
		inOffice(t, 1, func(o *office) {
			o.agents[0].Set(Settings{Removed: config.IDs(o.chat)})
			o.want(time.Minute)
			o.wantLogged(logged, 0)
		})
	})
	t.Run("it is put back at once", func(t *testing.T) {
		inOffice(t, 1, func(o *office) {
			o.agents[0].Set(Settings{})
			o.agents[0].Set(Settings{Targets: o.chat})
			o.want(time.Minute)
		})
	})
	t.Run("the first agent can't reach it", func(t *testing.T) {
		inOffice(t, 2, func(o *office) {
			o.locked(func() { o.isWalled = func(agent int) bool { return agent == 0 } })
			o.want(time.Hour)
			o.agents[0].Set(Settings{})
			o.agents[1].Set(Settings{})
			o.want(time.Minute, lastWords)
			o.wantLogged(logged, 2)
		})
	})
	t.Run("after a restart", func(t *testing.T) {
		inOffice(t, 1, func(o *office) {
			d := o.newAgent(0)
			d.Set(Settings{})
			d.AddSweep(Sweep{Status: awa.ClusterStatus{Nodes: []awa.NodeStatus{{Node: o.node(0)}}}})
			for range dropSweeps {
				if due := d.lastWordsDue(); due != nil {
					t.Errorf("it would send to %v, whose URL it lacks", due)
				}
			}
			o.wantLogged(logged, 1)
		})
	})
}
