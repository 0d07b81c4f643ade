package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// The event buckets, which are created on first use.
const (
	bucketEvents   = "events"   // event id → awa.Event in JSON; ids are without gaps
	bucketWatched  = "watched"  // keyUntil → RFC 3339
	bucketNotified = "notified" // keyOpen + notification method → data of package events; older agents wrote other keys

	keyUntil = "until"
	keyOpen  = "open"
)

// readEvents limits how many events one transaction reads, matching or not. Events that are too old don't count.
const readEvents = 5000

// dropEvents is how many more events one transaction may drop than it adds.
const dropEvents = 1000

// AppendEvents stores events under the next ids. It then drops the oldest events, so that no more than
// most remain and none is from before oldest. Each call drops a limited number (see dropEvents).
func (s *Store) AppendEvents(all []awa.Event, most int, oldest time.Time) error {
	return s.update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(bucketEvents))
		if err != nil {
			return err
		}
		b.FillPercent = 0.9 // ids count up
		for _, e := range all {
			if e.ID, err = b.NextSequence(); err != nil {
				return err
			}
			e.At = e.At.UTC().Truncate(time.Millisecond)
			value, err := json.Marshal(e)
			if err != nil {
				return err
			}
			if err := b.Put(idKey(e.ID), value); err != nil {
				return err
			}
		}
		return trimEvents(b, most, oldest, dropEvents+len(all))
	})
}

// trimEvents deletes up to drop of the oldest events that exceed the limits.
func trimEvents(b *bolt.Bucket, most int, oldest time.Time, drop int) error {
	last := b.Sequence()
	c := b.Cursor()
	var old [][]byte
	for k, v := c.First(); k != nil && len(old) < drop; k, v = c.Next() {
		id, err := parseIDKey(k)
		if err == nil && last-id < uint64(most) && !eventOf(id, v).At.Before(oldest) {
			break
		}
		old = append(old, slices.Clone(k))
	}
	for _, k := range old {
		if err := b.Delete(k); err != nil {
			return err
		}
	}
	return nil
}

// eventOf decodes an event. For an unreadable event it returns only the id, so that the agent can still start.
func eventOf(id uint64, value []byte) awa.Event {
	var e awa.Event
	if json.Unmarshal(value, &e) != nil {
		e = awa.Event{}
	}
	e.ID = id
	return e
}

// Events returns the events that match q. One call examines at most readEvents events and sets Through
// to the last id examined. To get more, query again after that id.
func (s *Store) Events(q awa.EventQuery) (set awa.EventSet, err error) {
	set.Through = q.After
	err = s.view(func(tx *bolt.Tx) error {
		b := in(tx, bucketEvents)
		if b == nil {
			return nil
		}
		set.Newest = b.Sequence()
		c := b.Cursor()
		looked := 0
		for k, v := c.Seek(idKey(q.After + 1)); k != nil && looked < readEvents; k, v = c.Next() {
			id, err := parseIDKey(k)
			if err != nil {
				return damage("the key of an event is not an id: %v", err)
			}
			set.Through = id
			// Clocks can be set back, so times need not be in id order. Check every event.
			if at, ok := timeOf(v); ok && at.Before(q.Since) {
				continue
			}
			looked++
			if e := eventOf(id, v); e.Kind != "" && q.Wants(e) {
				if set.Events = append(set.Events, e); len(set.Events) == q.Limit {
					break
				}
			}
		}
		return nil
	})
	return set, err
}

// timeOf returns an event's time without parsing the rest of its JSON, so that skipping 100,000 old
// events takes milliseconds. ok is false if the time is not where AppendEvents puts it.
func timeOf(value []byte) (at time.Time, ok bool) {
	const key = `,"at":"`
	_, rest, found := bytes.Cut(value[:min(len(value), 64)], []byte(key))
	text, _, closed := bytes.Cut(rest, []byte{'"'})
	if !found || !closed {
		return time.Time{}, false
	}
	at, err := time.Parse(time.RFC3339, string(text))
	return at, err == nil
}

// KeepWatched stores the time until which this agent has watched the other nodes.
func (s *Store) KeepWatched(until time.Time) error {
	return s.keep(bucketWatched, keyUntil, []byte(until.UTC().Format(time.RFC3339Nano)))
}

// Watched returns the time that KeepWatched stored, or the zero time.
func (s *Store) Watched() (time.Time, error) {
	text, err := s.kept(bucketWatched, keyUntil)
	until, _ := time.Parse(time.RFC3339Nano, string(text)) // zero when it can't be read
	return until, err
}

// Notified returns the value that KeepNotified stored for way, or nil.
func (s *Store) Notified(way string) ([]byte, error) { return s.kept(bucketNotified, keyOpen+way) }

// keepPatience is how long the current write may have been running before KeepNotified refuses to wait.
const keepPatience = 2 * time.Second

// KeepNotified stores which notifications were sent by a method; way "" is the on_event script. It
// fails at once if the disk hangs, so that notifications are not delayed.
func (s *Store) KeepNotified(way string, value []byte) error {
	if lasts := s.Writing(); lasts > keepPatience {
		return fmt.Errorf("the disk hangs: a write has lasted %v so far", lasts.Round(time.Second))
	}
	return s.keep(bucketNotified, keyOpen+way, value)
}

// kept returns the value that keep wrote, or nil.
func (s *Store) kept(bucket, key string) (value []byte, err error) {
	err = s.view(func(tx *bolt.Tx) error {
		if b := in(tx, bucket); b != nil {
			value = bytes.Clone(b.Get([]byte(key)))
		}
		return nil
	})
	return value, err
}

// keep writes a value to a bucket that may not exist yet.
func (s *Store) keep(bucket, key string, value []byte) error {
	return s.update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(bucket))
		if err != nil {
			return err
		}
		return b.Put([]byte(key), value)
	})
}
