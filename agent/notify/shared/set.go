// Package shared keeps the notification channels that all agents of a cluster have. This package is for the agent only.
//
// It owns their records, the file, and the exchange between agents. It leaves the sending to package notify. The channels
// are not in the node list, because a check key can read that, and because an edit must need no majority.
//
// # Invariants
//
//   - Each channel has one record. Of two, the same one wins everywhere, whatever the clocks say.
//   - A removal is a record too, and stays, so that an agent that was away can't bring the channel back.
//   - URLs and ids go only to holders of the cluster key, and into a file of mode 600.
//   - An agent that is not on the node list gets no records from the others.
package shared

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// FileName is the file of the records in the data directory. It has a Set as JSON.
const FileName = "channels.json"

// Set has the records of a cluster, sorted by id. Its methods return a new Set.
type Set struct {
	Cluster string   `json:"cluster"`
	Records []Record `json:"records,omitempty"`
}

// Record is the last edit of a channel.
type Record struct {
	ID string `json:"id"` // as in awa.Channel
	// Life counts how often the channel was added, and Version the edits. Edit is random, and breaks ties.
	Life    uint64 `json:"life"`
	Version uint64 `json:"version"`
	Edit    string `json:"edit"`
	// Entries is a value of the setting notify that has the channel, or "" if the channel was removed. Other recipients of
	// its URL have records of their own.
	Entries string `json:"entries,omitempty"`
}

// String implements fmt.Stringer, without secrets.
func (r Record) String() string { return fmt.Sprintf("version %d, edit %s", r.Version, r.Edit) }

// Target returns the record's channel. ok is false if it was removed, or if this build can't read it.
func (r Record) Target() (t config.Target, ok bool) {
	var parsed config.Setting
	parsed.UnmarshalText([]byte(r.Entries)) // it keeps the valid entries
	for _, t := range parsed.Targets {
		if t.URL.ID() == r.ID {
			t.IsShared = true
			return t, true
		}
	}
	return t, false
}

// compareRecords sorts by id, and then the winner first. A removal wins over all edits that didn't know of it,
// because its URL may be stolen.
func compareRecords(a, b Record) int {
	isKept := func(r Record) int { return min(len(r.Entries), 1) }
	return cmp.Or(strings.Compare(a.ID, b.ID), cmp.Compare(b.Life, a.Life), cmp.Compare(isKept(a), isKept(b)),
		cmp.Compare(b.Version, a.Version), strings.Compare(a.Edit, b.Edit))
}

// With returns the set with the winning record of each channel.
func (s Set) With(records ...Record) Set {
	all := slices.Concat(s.Records, records)
	slices.SortFunc(all, compareRecords)
	s.Records = slices.CompactFunc(all, func(a, b Record) bool { return a.ID == b.ID })
	return s
}

// Record returns the record of a channel, which is zero if there is none.
func (s Set) Record(id string) Record {
	if i := slices.IndexFunc(s.Records, func(r Record) bool { return r.ID == id }); i >= 0 {
		return s.Records[i]
	}
	return Record{}
}

// Edited returns the set in which a channel has these entries, or is removed if they are "".
func (s Set) Edited(id, entries string) Set {
	old := s.Record(id)
	r := Record{ID: id, Life: old.Life, Version: old.Version + 1, Edit: awa.NewUID(), Entries: entries}
	if old.Entries == "" && entries != "" {
		r.Life++
	}
	return s.With(r)
}

// Digest returns awa.Self.SharedEdits. It depends only on the random part of each record, and not on their order.
func (s Set) Digest() string {
	var sum uint64
	for _, r := range s.Records {
		h := fnv.New64a()
		h.Write([]byte(r.Edit))
		sum += h.Sum64()
	}
	return fmt.Sprintf("%x", sum)
}

// Targets returns the channels that were not removed.
func (s Set) Targets() (all []config.Target) {
	for _, r := range s.Records {
		if t, ok := r.Target(); ok {
			all = append(all, t)
		}
	}
	return all
}

// MergeTargets returns the targets of a server's file, and then the shared ones. A URL that is in both has the shared
// filters, so that it doesn't matter which agent sends.
func MergeTargets(own, shared []config.Target) []config.Target {
	isShared := func(t config.Target) bool { return slices.Contains(config.IDs(shared), t.URL.ID()) }
	return append(slices.DeleteFunc(slices.Clone(own), isShared), shared...)
}

// Load reads the set in a data directory. Without a file, it is empty.
func Load(dataDir string) (s Set, err error) {
	path := filepath.Join(dataDir, FileName)
	text, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Set{}, nil
	case err != nil:
		return Set{}, err
	case json.Unmarshal(text, &s) != nil: // that error can quote a secret
		return Set{}, errors.New(path + " is damaged")
	}
	return s.With(), nil
}

func (s Set) save(dataDir string) error {
	path := filepath.Join(dataDir, FileName)
	return files.ReplaceDurably(path, encode(s), func(f *os.File) error { return f.Chmod(0o600) })
}

func encode(v any) []byte {
	text, _ := json.Marshal(v) // strings and numbers can't fail
	return append(text, '\n')
}
