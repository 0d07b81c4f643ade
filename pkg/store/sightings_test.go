package store

import (
	"path/filepath"
	"testing"
	"time"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

func TestStore_Sightings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "awa.db")
	s := open(t, path)
	read := func(want ...awa.Sighting) {
		t.Helper()
		got, err := s.Sightings()
		ok(t, err)
		equal(t, "sightings", got, want)
	}
	since := time.Date(2026, 11, 23, 18, 0, 0, 123456789, time.UTC)
	one := awa.Sighting{ID: 1, UID: "u1", Verdict: awa.Online, Since: since}
	two := awa.Sighting{ID: 2, Verdict: awa.Unreachable, Since: since.Add(time.Hour)}
	late := awa.Sighting{ID: 300, UID: "u300", Verdict: awa.Offline, Since: since}

	read()
	ok(t, s.Remember([]awa.Sighting{late, two, one}, nil))
	read(one, two, late)
	two.Verdict = awa.Mismatch
	ok(t, s.Remember([]awa.Sighting{two}, []uint64{1}))
	read(two, late)
	ok(t, s.Remember([]awa.Sighting{one}, []uint64{4711, 300}))
	read(one, two)
	ok(t, s.Remember(nil, nil))
	ok(t, s.Close())

	s = open(t, path)
	read(one, two)

	// What another version wrote there is ignored; an agent starts all the same.
	ok(t, s.update(func(tx *bolt.Tx) error {
		for id, text := range map[uint64]string{3: "{", 4: `{"verdict":7}`, 5: `{"since":"2026-11-23T18:00:00Z"}`} {
			if err := in(tx, bucketSightings).Put(idKey(id), []byte(text)); err != nil {
				return err
			}
		}
		return nil
	}))
	ok(t, s.Close())
	s = open(t, path)
	read(one, two)
}
