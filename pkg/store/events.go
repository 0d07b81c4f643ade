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

// The buckets of what happened. They are made when there is something to keep.
const (
	bucketEvents   = "events"   // event id → awa.Event in JSON; ids are without gaps
	bucketWatched  = "watched"  // keyUntil → RFC 3339
	bucketNotified = "notified" // keyOpen and the way → what package events writes; other keys are of older agents

	keyUntil = "until"
	keyOpen  = "open"
)

// readEvents is how many events one transaction reads, wanted or not, besides those that are too old.
const readEvents = 5000

// dropEvents is how many old events one transaction drops, besides as many as it adds.
const dropEvents = 1000

// AppendEvents keeps events, with the next ids, and drops the oldest until there are at
// most so many, and none from before a time.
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

// trimEvents drops at most so many of the oldest events.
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

// eventOf reads an event. Of one that can't be read it has the id alone: it is worth less
// than an agent that starts.
func eventOf(id uint64, value []byte) awa.Event {
	var e awa.Event
	if json.Unmarshal(value, &e) != nil {
		e = awa.Event{}
	}
	e.ID = id
	return e
}

// Events returns the events that a query wants. It looks at some thousand events in one
// call, and says how far it has come: a caller that wants more asks for what is after that.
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
			// Times need not be in the order of the ids, since clocks are set. So each one is read.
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

// timeOf returns when an event was seen, without reading the rest of its JSON: a hundred
// thousand old events are passed in some milliseconds. ok is false when it is not where AppendEvents puts it.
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

// KeepWatched keeps until when this agent has watched the others.
func (s *Store) KeepWatched(until time.Time) error {
	return s.keep(bucketWatched, keyUntil, []byte(until.UTC().Format(time.RFC3339Nano)))
}

// Watched returns what KeepWatched kept, the zero time when that is nothing.
func (s *Store) Watched() (time.Time, error) {
	text, err := s.kept(bucketWatched, keyUntil)
	until, _ := time.Parse(time.RFC3339Nano, string(text)) // zero when it can't be read
	return until, err
}

// Notified returns what KeepNotified kept of a way to notify people, nil for nothing.
func (s *Store) Notified(way string) ([]byte, error) { return s.kept(bucketNotified, keyOpen+way) }

// keepPatience is how long the write under way may have lasted for KeepNotified to wait for it.
const keepPatience = 2 * time.Second

// KeepNotified keeps what people were notified of in a way; "" is the on_event program. It fails while the disk hangs:
// people are waiting to be notified.
func (s *Store) KeepNotified(way string, value []byte) error {
	if lasts := s.Writing(); lasts > keepPatience {
		return fmt.Errorf("the disk hangs: a write has lasted %v so far", lasts.Round(time.Second))
	}
	return s.keep(bucketNotified, keyOpen+way, value)
}

// kept returns what keep wrote, nil for nothing.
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
