package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"

	gojson "github.com/goccy/go-json"
	bolt "go.etcd.io/bbolt"
)

// The event buckets, which are created on first use.
const (
	bucketEvents   = "events"   // event id → awa.Event in JSON; ids are without gaps
	bucketWatched  = "watched"  // keyUntil → RFC 3339
	bucketNotified = "notified" // keyOpen + notification channel → data of package events; other keys are ignored

	keyUntil = "until"
	keyOpen  = "open"
)

// readEvents limits how many events one transaction reads, matching or not. Events that are too old don't count.
const readEvents = 5000

// AppendEvents stores events under the next ids. It then drops the oldest events, so that no more than
// limit remain and the first is not from before oldest.
func (s *Store) AppendEvents(all []awa.Event, limit int, oldest time.Time) error {
	return s.update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(bucketEvents))
		if err != nil {
			return err
		}
		b.FillPercent = appendFill
		for _, e := range all {
			e.ID, err = b.NextSequence()
			if err != nil {
				return err
			}
			if err := putEvent(b, e); err != nil {
				return err
			}
		}
		last := uint64(0) // the newest id to drop
		for key, value := range entries(b, nil) {
			withinLimit := b.Sequence()-idOf(key) < uint64(limit)
			if withinLimit && !timeOf(value).Before(oldest) {
				break
			}
			last = max(last, idOf(key))
		}
		return deleteIDs(b, 0, last)
	})
}

// EditLastEvents lets edit change each of the last n events that is still stored. i is 0 for the first of the n.
func (s *Store) EditLastEvents(n uint64, edit func(i uint64, e *awa.Event)) error {
	return s.update(func(tx *bolt.Tx) error {
		b := bucketOf(tx, bucketEvents)
		if b == nil || n > b.Sequence() {
			return nil
		}
		for i := range n {
			key := idKey(b.Sequence() - n + 1 + i)
			var e awa.Event
			if json.Unmarshal(b.Get(key), &e) != nil {
				continue
			}
			edit(i, &e)
			if err := putEvent(b, e); err != nil {
				return err
			}
		}
		return nil
	})
}

func putEvent(b *bolt.Bucket, e awa.Event) error {
	e.At = e.At.UTC().Truncate(time.Millisecond)
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return b.Put(idKey(e.ID), value)
}

// Events returns the events that match q, and skips unreadable ones. One call examines at most
// readEvents events and sets Through to the last id examined. To get more, query again after that id.
func (s *Store) Events(q awa.EventQuery) (set awa.EventSet, err error) {
	set.Through = q.After
	err = s.view(func(tx *bolt.Tx) error {
		b := bucketOf(tx, bucketEvents)
		if b == nil {
			return nil
		}
		set.Newest = b.Sequence()
		examined := 0
		for key, value := range entries(b, idKey(q.After+1)) {
			full := q.Limit > 0 && len(set.Events) == q.Limit
			if examined == readEvents || full {
				break
			}
			set.Through = max(set.Through, idOf(key))
			// Clocks can be set back, so times need not be in id order. Check every event.
			if timeOf(value).Before(q.Since) {
				continue
			}
			examined++
			var e awa.Event
			err := json.Unmarshal(value, &e)
			e.ID = idOf(key)
			if err == nil && e.Kind != "" && q.Wants(e) {
				set.Events = append(set.Events, e)
			}
		}
		return nil
	})
	return set, err
}

// ScanEvents calls f with the readable events in their order. f must not keep the pointer or use the Store. Unless wants
// is nil, it skips the events of the nodes that wants refuses, except for awa.EventWatching.
func (s *Store) ScanEvents(wants func(nodeID uint64) bool, f func(*awa.Event)) error {
	var e awa.Event
	for next := uint64(1); next != 0; {
		from := idKey(next)
		next = 0
		err := s.view(func(tx *bolt.Tx) error {
			examined := 0
			for key, value := range entries(bucketOf(tx, bucketEvents), from) {
				if examined == readEvents {
					next = idOf(key)
					break
				}
				examined++
				isWanted := wants == nil || isWantedEvent(value, wants)
				if isWanted && decodeEvent(value, &e) == nil && e.Kind != "" {
					e.ID = idOf(key)
					f(&e)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// decodeEvent overwrites e. It uses go-json, because the status page reads all events.
func decodeEvent(value []byte, e *awa.Event) error {
	*e = awa.Event{}
	return gojson.Unmarshal(value, e)
}

// isWantedEvent applies the filter of ScanEvents without parsing the whole event. The kind precedes the node's id.
func isWantedEvent(value []byte, wants func(nodeID uint64) bool) bool {
	head, rest, _ := bytes.Cut(value, []byte(`node_id":`))
	digits := rest[:max(0, bytes.IndexAny(rest, ",}"))]
	id, _ := strconv.ParseUint(string(digits), 10, 64) // 0 for an event without a node
	return wants(id) || bytes.Contains(head, []byte(awa.EventWatching+`"`))
}

// timeOf returns an event's time without parsing the rest of its JSON, so that skipping 100,000 old
// events takes milliseconds. It returns the zero time for an unreadable event.
func timeOf(value []byte) time.Time {
	_, rest, _ := bytes.Cut(value, []byte(`"at":"`))
	text, _, _ := bytes.Cut(rest, []byte(`"`))
	at, _ := time.Parse(time.RFC3339, string(text))
	return at
}

// SaveWatched stores the time until which this agent has watched the other nodes.
func (s *Store) SaveWatched(until time.Time) error {
	return s.putValue(bucketWatched, keyUntil, []byte(until.UTC().Format(time.RFC3339Nano)))
}

// Watched returns the time that SaveWatched stored, or the zero time.
func (s *Store) Watched() (time.Time, error) {
	text, err := s.getValue(bucketWatched, keyUntil)
	until, _ := time.Parse(time.RFC3339Nano, string(text)) // zero when it can't be read
	return until, err
}

// Notified returns the value that SaveNotified stored for channel, or nil.
func (s *Store) Notified(channel string) ([]byte, error) {
	return s.getValue(bucketNotified, keyOpen+channel)
}

// slowWriteAfter is how long the current write may have been running before SaveNotified refuses to wait.
const slowWriteAfter = 2 * time.Second

// SaveNotified stores which notifications were sent on a channel; channel "" is the on_event script. It
// fails at once if the disk hangs, so that notifications are not delayed.
func (s *Store) SaveNotified(channel string, value []byte) error {
	if lasted := s.Writing(); lasted > slowWriteAfter {
		return fmt.Errorf("the disk hangs: a write has taken %v so far", words.Duration(lasted.Round(time.Second)))
	}
	return s.putValue(bucketNotified, keyOpen+channel, value)
}
