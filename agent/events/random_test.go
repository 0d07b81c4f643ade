package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// The nodes of a world, by id.
const (
	_               = 1 + iota // is down now and then
	flaps                      // also flaps
	flapsMaintained            // flaps, but only under maintenance
	worldNodes      = flapsMaintained
)

// world has nodes that fail and are maintained at random, a real observer, and the truth about each second.
type world struct {
	t       *testing.T
	random  *rand.Rand
	network *fakeNetwork
	until   [worldNodes + 1]time.Time // the end of each node's maintenance
	truth   [worldNodes + 1]awa.Uptime
	failed  [worldNodes + 1]bool // the present outage was seen outside of maintenance

	list     *list
	missed   []string // the edits that the observer's list lacks
	store    *fakeStore
	starts   int
	started  time.Time
	log      *events.Log
	recorder *events.Recorder
	watcher  *watch.Monitor
	stop     func() // nil while the observer is off
	last     []awa.NodeStatus
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), network: &fakeNetwork{nodes: map[string]*fakeNode{}},
		list: &list{List: awa.NewList()}, store: &fakeStore{}}
	for id := 1; id <= worldNodes; id++ {
		w.list.edit(t, awa.Create, "ann", fmt.Sprintf(`"name":"n%d","uid":"%032x"`, id, id))
	}
	for _, n := range w.nodes() {
		w.network.nodes[n.Addr()] = &fakeNode{node: n, started: time.Now()}
	}
	return w
}

func (w *world) nodes() (all []awa.Node) {
	for _, n := range w.list.Nodes() {
		n.Host = n.Name
		all = append(all, n)
	}
	return all
}

// Sightings implements watch.Memory with the last sweep.
func (w *world) Sightings() (all []awa.Sighting, err error) {
	for _, n := range w.last {
		all = append(all, awa.Sighting{ID: n.Node.ID, UID: n.Node.UID, Verdict: n.Verdict, Since: n.Since})
	}
	return all, nil
}

func (w *world) Remember([]awa.Sighting, []uint64) error { return nil }

func (w *world) start() {
	log := slog.New(slog.DiscardHandler)
	var stopLog func()
	w.log, stopLog = startLog(w.t, w.store, &testaid.Log{})
	w.recorder = events.NewRecorder(w.list, w.log)
	w.recorder.Begin("observer")
	w.recorder.LoadActive()
	w.watcher = watch.New(watch.Config{
		Pinger: w.network, OpinionClient: w.network, Nodes: w.nodes, Memory: w, Clock: time.Now, Log: log,
		Self:   func() awa.Self { return awa.Self{Name: "observer", Cluster: "c"} },
		Events: func(all []awa.Event) { w.log.Add(all...) }, Busy: func() bool { return false },
		Heard: func(awa.Node, awa.Self) {},
	})
	w.stop = stopLog
	w.started = time.Now()
	w.starts++
}

// isCatchingUp reports whether the observer has just started, and has not got the edits that it missed.
func (w *world) isCatchingUp() bool { return time.Since(w.started) < 3*time.Second }

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

// change starts, moves or ends a node's maintenance, and kills or revives the node.
func (w *world) change(n *fakeNode) {
	now := time.Now()
	id := n.node.ID
	if w.oneIn(500) && !w.isCatchingUp() {
		w.until[id] = now.Add(time.Duration(1+w.random.IntN(600)) * time.Second)
		value := fmt.Sprintf("%q", w.until[id].UTC().Format(time.RFC3339))
		if w.oneIn(4) {
			w.until[id] = time.Time{}
			value = "null"
		}
		w.missed = append(w.missed, fmt.Sprintf(`"id":%d,"name":"n%d","maintenance":%s,"at":%q`, id, id, value,
			now.UTC().Format(time.RFC3339)))
	}
	isRestless := now.Unix()/900%2 == 0
	switch {
	case id == flapsMaintained && !now.Before(w.until[id]):
		n.dead = false
	case id == flapsMaintained, id == flaps && isRestless:
		n.dead = n.dead != w.oneIn(15)
	default:
		n.dead = n.dead != w.oneIn(400)
	}
}

// second lets the observer look, and then a second pass.
func (w *world) second() {
	if w.stop != nil {
		for len(w.missed) > 0 && !w.isCatchingUp() {
			w.list.edit(w.t, awa.Update, "ann", w.missed[0])
			w.missed = w.missed[1:]
			w.recorder.RecordEdits()
		}
		w.last = w.watcher.Sweep(context.Background())
		for i := range w.last { // these nodes die, so their start times must not suggest a split network
			w.last[i].Self = nil
		}
		w.recorder.Swept(awa.ClusterStatus{Nodes: w.last, Answered: true}, nil, 24*time.Hour)
		for _, n := range w.network.nodes {
			id := n.node.ID
			isMaintained := time.Now().Before(w.until[id])
			isFlapping := slices.ContainsFunc(w.last, func(s awa.NodeStatus) bool {
				return s.Node.ID == id && s.Flapping > 0
			})
			w.failed[id] = n.dead && !isFlapping && (w.failed[id] || !isMaintained)
			if truth := &w.truth[id]; !isMaintained || w.failed[id] {
				truth.Watched += awa.Seconds(time.Second)
				if !n.dead {
					truth.Online += awa.Seconds(time.Second)
				}
			}
		}
	}
	<-time.After(time.Second)
}

// run runs the world for some time, and then until no node flaps.
func (w *world) run(d time.Duration, restarts bool) {
	w.start()
	for end := time.Now().Add(d); time.Now().Before(end); w.second() {
		for _, n := range w.nodes() {
			w.change(w.network.nodes[n.Addr()])
		}
		switch {
		case w.stop == nil && w.oneIn(200):
			w.start()
		case w.stop != nil && restarts && w.oneIn(600):
			w.stop()
			w.stop = nil
		}
	}
	if w.stop == nil {
		w.start()
	}
	for _, n := range w.network.nodes {
		n.dead = false
	}
	for range 6 * 60 {
		w.second()
	}
}

// However maintenance, outages and flapping overlap, the uptime is the truth. If the observer restarts, it loses a few
// seconds each time, and what it had not recorded of a flapping node, but never takes maintenance for downtime.
func TestHistory_random(t *testing.T) {
	seeds := 6
	if testing.Short() {
		seeds = 2
	}
	for seed := range uint64(seeds) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed)
			w.run(90*time.Minute, seed%3 != 0)
			w.stop()
			h, err := w.log.History(w.last, events.Query{Period: 24 * time.Hour, Spans: 1000, Outages: 1000, Days: true})
			testaid.NoError(t, err)
			slack := time.Duration(w.starts-1) * 10 * time.Second
			for id, n := range h.Nodes {
				got := n.Uptime
				want := w.truth[id]
				lostDown := want.Down() - got.Down()
				lostOnline := time.Duration(want.Online - got.Online)
				flapped := slices.ContainsFunc(w.store.all, func(e awa.Event) bool {
					return e.NodeID == id && e.Kind == awa.EventFlapping
				})
				mayLoseMore := slack > 0 && flapped
				if lostDown < 0 || lostOnline < 0 || (!mayLoseMore && lostDown+lostOnline > slack) {
					t.Errorf("seed %d, node %d: down for %v of %v, want %v of %v", seed, id, got.Down(),
						time.Duration(got.Watched), want.Down(), time.Duration(want.Watched))
				}
				checkConsistent(t, h, n)
			}
			for _, u := range uptimesOf(t, events.Period{Since: h.From, Until: h.To}, w.store.all, w.last, h.To) {
				got, want := u.Uptimes[0], h.Nodes[u.ID].Uptime
				got.Unmeasured = 0                                                                        // a History lacks it
				if rounded := got.Online - want.Online; time.Duration(rounded).Abs() < time.Microsecond { // for flapping
					got.Online -= rounded
					got.Unplanned += rounded
				}
				if got != want {
					t.Errorf("seed %d, node %d: the period has %+v, and the history %+v", seed, u.ID, got, want)
				}
			}
		})
	}
}

// checkConsistent checks that the spans cover the period, and that days and outages add up to its downtime.
func checkConsistent(t *testing.T, h events.History, n events.NodeHistory) {
	t.Helper()
	next := h.From
	for _, s := range n.Spans {
		if !s.From.Equal(next) || !s.To.After(s.From) {
			t.Errorf("%+v follows %v", s, next)
		}
		next = s.To
	}
	var ofDays, ofOutages time.Duration
	for _, day := range n.Days {
		ofDays += day.Down()
	}
	for _, o := range n.Outages {
		testaid.NoError(t, o.Check())
		if o.Kind != awa.OutageMaintenance {
			ofOutages += time.Duration(o.Lasted)
		}
	}
	if down := n.Uptime.Down(); !next.Equal(h.To) || (ofDays-down).Abs() > time.Millisecond || ofOutages != down {
		t.Errorf("the spans end at %v of %v. Down for %v, by days %v, by outages %v", next, h.To, down, ofDays, ofOutages)
	}
}
