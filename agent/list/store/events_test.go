package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// eventsAt returns n events, one second apart.
func eventsAt(began time.Time, n int) []awa.Event {
	all := make([]awa.Event, n)
	for i := range all {
		all[i] = awa.Event{At: began.Add(time.Duration(i) * time.Second), Kind: awa.EventOffline, NodeID: uint64(i%10 + 1),
			Node: fmt.Sprintf("n%d", i%10+1), Verdict: awa.Offline, Before: awa.Online, Lasted: awa.Seconds(90 * time.Second),
			Why: "the host answers, its agent is not running (connection refused), 2 others do not see it either"}
	}
	return all
}

// readAll returns all events that match q, page by page.
func readAll(t *testing.T, st *Store, q awa.EventQuery) (all []awa.Event) {
	t.Helper()
	for {
		set, err := st.Events(q)
		noError(t, err)
		set.Agent = "n1"
		if set.Check(q) != nil {
			t.Fatalf("Check(%+v) of the stored events: %v, want no error", q, set.Check(q))
		}
		all = append(all, set.Events...)
		if set.Through == q.After {
			return all
		}
		q.After = set.Through
	}
}

func TestStore_Events(t *testing.T) {
	st := newInitialized(t)
	if all := readAll(t, st, awa.EventQuery{}); len(all) != 0 {
		t.Errorf("a new file has %d events", len(all))
	}
	began := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	want := eventsAt(began, 100)
	noError(t, st.AppendEvents(want, 1000, began.Add(-time.Hour)))
	st = reopen(t, st)
	all := readAll(t, st, awa.EventQuery{})
	for i := range want {
		want[i].ID = uint64(i + 1)
		if len(all) != len(want) || fmt.Sprint(all[i]) != fmt.Sprint(want[i]) {
			t.Fatalf("%d events, of which number %d is %+v", len(all), i, all[min(i, len(all)-1)])
		}
	}
	for name, c := range map[string]struct {
		q    awa.EventQuery
		n    int
		from uint64
	}{
		"of a node":             {awa.EventQuery{Nodes: []string{"N3"}}, 10, 3},
		"of nobody":             {awa.EventQuery{Nodes: []string{"n11"}}, 0, 0},
		"since a time":          {awa.EventQuery{Since: began.Add(90 * time.Second)}, 10, 91},
		"since before":          {awa.EventQuery{Since: began.Add(-time.Hour)}, 100, 1},
		"since later":           {awa.EventQuery{Since: began.Add(time.Hour)}, 0, 0},
		"after one":             {awa.EventQuery{After: 95}, 5, 96},
		"after all":             {awa.EventQuery{After: 4711}, 0, 0},
		"page by page":          {awa.EventQuery{Limit: 7}, 100, 1},
		"a node since, by page": {awa.EventQuery{Nodes: []string{"n1"}, Since: began.Add(time.Minute), Limit: 1}, 4, 61},
	} {
		t.Run(name, func(t *testing.T) {
			all := readAll(t, st, c.q)
			if len(all) != c.n || (len(all) > 0 && all[0].ID != c.from) {
				t.Errorf("%d events: %+v", len(all), all)
			}
		})
	}
}

// Once the event limit is reached, neither the number of events nor the file size grows.
func TestStore_AppendEvents_bounded(t *testing.T) {
	st := mustOpen(t, filepath.Join(t.TempDir(), "awa.db"))
	const limit, batch = 10_000, 500
	began := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	size := func() int64 {
		info, err := os.Stat(st.path)
		noError(t, err)
		return info.Size()
	}
	full := int64(0)
	for i := range 32 {
		noError(t, st.AppendEvents(eventsAt(began.Add(time.Duration(i*batch)*time.Second), batch), limit, began))
		if i == 23 { // the limit is reached, and some events were dropped
			full = size()
		}
	}
	countEvents := func() uint64 {
		t.Helper()
		set, err := st.Events(awa.EventQuery{Limit: 1})
		noError(t, err)
		return set.Newest + 1 - set.Events[0].ID
	}
	equal(t, "events", countEvents(), limit)
	set, err := st.Events(awa.EventQuery{})
	noError(t, err)
	equal(t, "events of one call", len(set.Events), readEvents)
	set, err = st.Events(awa.EventQuery{Since: began.Add(24 * time.Hour)})
	noError(t, err)
	equal(t, "old events that one call passes", set.Through, set.Newest)
	if size() > full || full > 640*limit {
		t.Errorf("with %d events the file has %d kB, and later %d", limit, full>>10, size()>>10)
	}
	late := began.Add(365 * 24 * time.Hour)
	noError(t, st.AppendEvents(eventsAt(late, 1), limit, late.Add(-time.Hour)))
	equal(t, "events a year later", countEvents(), 1)
}

// The oldest events are dropped if there are too many, or if they are too old.
func TestStore_AppendEvents_oldest(t *testing.T) {
	began := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		limit  int
		oldest time.Time
		first  uint64
	}{
		"as many as may be": {20, began, 1},
		"three too many":    {17, began, 4},
		"three too old":     {20, began.Add(3 * time.Second), 4},
		"all too old":       {20, began.Add(time.Hour), 0},
	} {
		t.Run(name, func(t *testing.T) {
			st := newInitialized(t)
			noError(t, st.AppendEvents(eventsAt(began, 20), test.limit, test.oldest))
			all := readAll(t, st, awa.EventQuery{})
			first := uint64(0)
			if len(all) > 0 {
				first = all[0].ID
			}
			equal(t, "id of the first event", first, test.first)
		})
	}
}

func TestStore_WatchedAndNotified(t *testing.T) {
	s := newInitialized(t)
	at := time.Date(2026, 11, 25, 12, 0, 0, 123e6, time.UTC)
	equal(t, "in a new file", fmt.Sprint(s.Watched())+fmt.Sprint(s.Notified("")), fmt.Sprint(time.Time{})+" <nil>[] <nil>")
	noError(t, errors.Join(s.SaveWatched(at), s.SaveNotified("", []byte{1}), s.SaveNotified("", []byte{2})))
	s = reopen(t, s)
	equal(t, "watched", fmt.Sprint(s.Watched()), fmt.Sprint(at, nil))
	equal(t, "notified", fmt.Sprint(s.Notified("")), "[2] <nil>")
}

func TestStore_Sightings(t *testing.T) {
	s := newInitialized(t)
	checkSightings := func(want ...awa.Sighting) {
		t.Helper()
		got, err := s.Sightings()
		noError(t, err)
		equal(t, "sightings", got, want)
	}
	since := time.Date(2026, 11, 23, 18, 0, 0, 123456789, time.UTC)
	one := awa.Sighting{ID: 1, UID: "u1", Verdict: awa.Online, Since: since}
	two := awa.Sighting{ID: 2, Verdict: awa.Unreachable, Since: since.Add(time.Hour)}
	late := awa.Sighting{ID: 300, UID: "u300", Verdict: awa.Offline, Since: since}

	checkSightings()
	noError(t, s.Remember([]awa.Sighting{late, two, one}, nil))
	checkSightings(one, two, late)
	two.Verdict = awa.Mismatch
	noError(t, s.Remember([]awa.Sighting{two}, []uint64{1}))
	checkSightings(two, late)
	noError(t, s.Remember([]awa.Sighting{one}, []uint64{4711, 300}))
	checkSightings(one, two)
	noError(t, s.Remember(nil, nil))
	s = reopen(t, s)
	checkSightings(one, two)

	// Unreadable entries, for example from another version, are skipped so that the agent can start.
	noError(t, s.update(func(tx *bolt.Tx) error {
		for id, text := range map[uint64]string{3: "{", 4: `{"verdict":7}`, 5: `{"since":"2026-11-23T18:00:00Z"}`} {
			if err := bucketOf(tx, bucketSightings).Put(idKey(id), []byte(text)); err != nil {
				return err
			}
		}
		return nil
	}))
	s = reopen(t, s)
	checkSightings(one, two)
}

func TestStore_addresses(t *testing.T) {
	s := newInitialized(t)
	checkStored := func(want map[string]string) {
		t.Helper()
		for range 2 {
			got, err := s.Addresses()
			noError(t, err)
			equal(t, "addresses", got, want)
			s = reopen(t, s)
		}
	}
	checkStored(map[string]string{})
	noError(t, s.SaveAddresses(map[string]string{}))
	checkStored(map[string]string{})
	noError(t, s.SaveAddresses(map[string]string{"web1": "10.0.0.1", "web2": "fe80::1%eth0"}))
	checkStored(map[string]string{"web1": "10.0.0.1", "web2": "fe80::1%eth0"})
	noError(t, s.SaveAddresses(map[string]string{"web2": "10.0.0.2"}))
	checkStored(map[string]string{"web2": "10.0.0.2"})
	noError(t, s.db.Update(func(tx *bolt.Tx) error {
		return bucketOf(tx, bucketAddresses).Put([]byte("web3"), []byte("10.0.0."))
	}))
	checkStored(map[string]string{"web2": "10.0.0.2"})
}

func TestStore_EditLastEvents(t *testing.T) {
	s := newInitialized(t)
	at := time.Now().Truncate(time.Second)
	testaid.NoError(t, s.AppendEvents(slices.Repeat([]awa.Event{{At: at, Kind: awa.EventOnline}}, 4), 2, time.Time{}))
	testaid.NoError(t, s.EditLastEvents(3, func(i uint64, e *awa.Event) { e.At = at.Add(time.Duration(i) * time.Hour) }))
	set, err := s.Events(awa.EventQuery{})
	if err != nil || len(set.Events) != 2 || set.Events[0].At.Sub(at) != time.Hour || set.Events[1].At.Sub(at) != 2*time.Hour {
		t.Errorf("got %+v (%v), want the two that are kept, later by one and two hours", set.Events, err)
	}
}
