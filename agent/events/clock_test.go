package events_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// computer runs the Log of node 1, with a clock that can be wrong. Use it inside synctest.Test.
type computer struct {
	t        *testing.T
	store    fakeStore
	ahead    atomic.Int64
	log      *events.Log
	recorder *events.Recorder
	stop     func()
}

func (c *computer) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

func (c *computer) setClock(ahead time.Duration) {
	c.ahead.Store(int64(ahead))
	c.run(awa.DefaultWatch)
}

// start starts the agent, whose first event about itself is of some kind.
func (c *computer) start(ahead time.Duration, kind awa.EventKind) {
	c.ahead.Store(int64(ahead))
	started := time.Now()
	c.log = events.New(&c.store, c.now, slog.New(slog.DiscardHandler))
	c.log.Elapsed = func() time.Duration { return time.Since(started) }
	c.recorder = events.NewRecorder(ownList{}, c.log)
	c.recorder.Begin("n1")
	c.recorder.LoadActive()
	c.log.Add(awa.Event{At: c.now(), NodeID: 1, Kind: kind, Verdict: awa.Online})
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan error)
	go func() { ended <- c.log.Run(ctx) }()
	c.stop = func() {
		cancel()
		testaid.NoError(c.t, <-ended)
	}
	c.run(10 * time.Second)
}

// run sweeps for some time.
func (c *computer) run(d time.Duration) {
	for range d / awa.DefaultWatch {
		c.recorder.Swept(awa.ClusterStatus{}, nil, awa.DefaultWatch)
		<-time.After(awa.DefaultWatch)
	}
}

// outage lets node 2 be offline for a minute.
func (c *computer) outage() {
	for _, e := range []awa.Event{offline, online} {
		e.At = c.now()
		e.NodeID = 2
		c.log.Add(e)
		c.run(time.Minute)
	}
}

// want checks the downtimes of both nodes.
func (c *computer) want(own, other time.Duration) {
	c.t.Helper()
	h, err := c.log.History([]awa.NodeStatus{{Node: awa.Node{ID: 1}}, {Node: awa.Node{ID: 2}}}, events.Query{Period: 30 * day})
	testaid.NoError(c.t, err)
	if got := h.Nodes[1].Uptime.Down(); got != own || h.Nodes[2].Uptime.Down() != other {
		c.t.Errorf("the downtimes are %v and %v, want %v and %v", got, h.Nodes[2].Uptime.Down(), own, other)
	}
}

// ownList is an events.List on which only the agent itself matters.
type ownList struct{ events.List }

func (ownList) Meta() awa.Meta                { return awa.Meta{} }
func (ownList) Position() awa.Position        { return awa.Position{} }
func (ownList) Nodes() []awa.Node             { return nil }
func (ownList) Agent(string) (awa.Node, bool) { return awa.Node{ID: 1, Name: "n1"}, true }

// withComputer runs a test on a computer that has recorded one outage.
func withComputer(t *testing.T, name string, test func(c *computer)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &computer{t: t}
			c.start(0, awa.EventOnline)
			defer func() { c.stop() }()
			c.outage()
			test(c)
		})
	})
}

func TestLog_wrongClockLosesNothing(t *testing.T) {
	const powerCut = 3 * time.Minute
	for _, ahead := range []time.Duration{-40 * day, -powerCut, -time.Hour, 10 * time.Minute, year} {
		withComputer(t, "at boot: "+ahead.String(), func(c *computer) {
			c.stop()
			<-time.After(powerCut)
			c.start(ahead, awa.EventRebooted)
			c.outage()
			c.setClock(0)
			c.outage()
			c.want(powerCut, 3*time.Minute)
		})
	}
	for _, ahead := range []time.Duration{-40 * day, year} {
		withComputer(t, "for hours: "+ahead.String(), func(c *computer) {
			c.run(time.Hour)
			c.setClock(ahead)
			c.outage()
			c.run(2 * time.Hour)
			c.setClock(0)
			c.outage()
			c.want(0, 3*time.Minute)
		})
		withComputer(t, "until the next start: "+ahead.String(), func(c *computer) {
			c.stop()
			c.start(ahead, awa.EventRestarted)
			c.stop()
			c.start(0, awa.EventRestarted)
			c.outage()
			c.want(0, 2*time.Minute)
		})
	}
}

// An agent notes only once a minute that it is running, so its events can be newer.
func TestLog_crashKeepsTheLastOutage(t *testing.T) {
	withComputer(t, "a minute after the last note", func(c *computer) {
		c.stop()
		c.store.until = time.Now().Add(-2 * time.Minute)
		c.start(0, awa.EventRestarted)
		c.want(0, time.Minute)
	})
}

// A frozen virtual machine only sees its clock step forward. A sleeping computer also sees the time elapse.
func TestLog_sleepIsNotRecorded(t *testing.T) {
	for name, sleep := range map[string]func(c *computer){
		"frozen": func(c *computer) { c.ahead.Store(int64(time.Hour)) },
		"asleep": func(*computer) { <-time.After(time.Hour) },
	} {
		withComputer(t, name, func(c *computer) {
			c.log.Add(awa.Event{At: c.now(), NodeID: 2, Kind: awa.EventOffline, Verdict: awa.Offline})
			c.recorder.Swept(awa.ClusterStatus{}, nil, awa.DefaultWatch)
			sleep(c)
			c.run(time.Minute)
			c.want(0, 2*time.Minute)
		})
	}
}

// keptAge returns the true age up to which the Log keeps events, after an outage has made it write.
func (c *computer) keptAge() time.Duration {
	c.outage()
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	return time.Since(c.store.oldest)
}

func TestLog_onlyRunningTimeDeletesEvents(t *testing.T) {
	restart := func(c *computer, ahead time.Duration, kind awa.EventKind) {
		c.stop()
		c.start(ahead, kind)
	}
	for name, begin := range map[string]func(c *computer){
		"a right clock": func(*computer) {},
		"a year ahead":  func(c *computer) { restart(c, year, awa.EventRebooted) },
		"set ahead":     func(c *computer) { c.setClock(year) },
		"set ahead just after the boot": func(c *computer) {
			restart(c, 0, awa.EventRebooted)
			c.setClock(year)
		},
	} {
		withComputer(t, name, func(c *computer) {
			begin(c)
			for restarts, ran := range []time.Duration{time.Minute, 25 * time.Hour, 20 * time.Hour, 20 * time.Hour} {
				c.run(ran)
				if age := c.keptAge(); age < events.MaxAge || age > events.MaxAge+time.Hour {
					c.t.Errorf("after %d restarts, it deletes what is older than %v", restarts, age)
				}
				restart(c, time.Duration(c.ahead.Load()), awa.EventRestarted)
			}
		})
	}
}
