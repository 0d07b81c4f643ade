package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math"
	"reflect"
	"strconv"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// format is the version of the file. Open reads versions 1 and 2 too, and upgrades them.
//
// A file that an earlier release would misread gets a new version, so that the release refuses it by name. This covers
// the layout below, the meaning of Raft's opaque values, and the files that must be beside this one. A key or field that
// every release can ignore needs no new version. TestFormat in test/upgrade checks this with the released programs.
const (
	// format has all of Raft's data in this file.
	format = "3"
	// formatSummed has the same layout, but its Raft log may continue from a snapshot file; see consensus.Upgrade.
	formatSummed = "2"
	// formatPlain has no digests or checksums.
	formatPlain = "1"
)

// The buckets that every file has. Ids and indexes are written by idKey.
const (
	bucketNodes     = "nodes"         // node id → the node, as awa.Node writes it in JSON
	bucketChanges   = "nodes_changes" // change id → changeValue in JSON; ids are 1, 2, 3, … without gaps
	bucketMeta      = "meta"          // the keys below → text
	bucketLog       = "raft_log"      // log index → checksum, then an opaque log entry
	bucketStable    = "raft_stable"   // opaque key → checksum, then an opaque value
	bucketSightings = "sightings"     // node id → verdict and since when
)

func allBuckets() []string {
	return []string{bucketNodes, bucketChanges, bucketMeta, bucketLog, bucketStable, bucketSightings}
}

// The keys of bucketMeta. An absent key and an empty value mean the same.
const (
	keyFormat  = "format"    // see format
	keyUID     = "uid"       // the agent's own uid, 32 hex digits
	keyCluster = "cluster"   // the cluster's id
	keyHistory = "history"   // as awa.History writes it
	keyFork    = "fork"      // awa.Position in JSON, where that history began
	keyEpoch   = "epoch"     // highest epoch that was followed or seen, decimal
	keyIndex   = "index"     // highest place in the Raft log of any change, decimal
	keyTerm    = "term"      // its term, decimal
	keyProven  = "proven"    // appliedByOwnRaft in JSON
	keyNext    = "next_node" // id that the next CREATE assigns, decimal
	keyName    = "cluster_name"
	keyVoters  = "voters" // awa.VoterSet in JSON
	keySum     = "sum"    // checksum of all other keys, see metaSum
)

// appliedByOwnRaft records how far this agent's own Raft has applied the list: all of it, or nothing on an agent without a
// log.
// It is valid only while Of equals keyIndex, because a build from before keyProven may have written the file last.
type appliedByOwnRaft struct {
	Of    uint64 `json:"of"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	State uint64 `json:"state"`
}

// place is a place in the Raft log.
type place struct{ term, index uint64 }

func (p place) max(index, term uint64) place {
	if index > p.index {
		return place{term, index}
	}
	return p
}

// changeValue is a change on disk; its id is the key.
type changeValue struct {
	Action awa.Action `json:"action"`
	Data   string     `json:"data"` // a JSON object
	Index  uint64     `json:"index,omitempty"`
	Term   uint64     `json:"term,omitempty"`
	Key    string     `json:"key,omitempty"`
	Asked  string     `json:"asked,omitempty"` // see awa.Change
	// Digest is the list's digest after this change. Sum covers the fields that the digest omits. Both
	// are absent in formatPlain.
	Digest awa.Digest `json:"digest,omitzero"`
	Sum    uint32     `json:"sum,omitempty"`
}

// castagnoli is the table for all checksums. CPUs compute this polynomial in hardware.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sum returns the checksum of the digest and of the fields that the digest omits.
func (v changeValue) sum() uint32 {
	return crc32.Checksum(fmt.Appendf(nil, "%s %d %d %s", v.Digest, v.Index, v.Term, v.Asked), castagnoli)
}

// sumSize is the size of the sum before a value of bucketLog and bucketStable.
const sumSize = 4

// withSum returns value prefixed with the checksum of key and value.
func withSum(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return append(binary.BigEndian.AppendUint32(nil, sum), value...)
}

// withoutSum reverses withSum. bucket is for the error message.
func withoutSum(bucket string, key, stored []byte) ([]byte, error) {
	if len(stored) < sumSize || !bytes.Equal(stored, withSum(key, stored[sumSize:])) {
		return nil, damage("the value of %q in %s is damaged: its checksum differs", key, bucket)
	}
	return stored[sumSize:], nil
}

// putChanges writes changes that follow the list with the given digest, and returns the new digest.
func putChanges(tx *bolt.Tx, digest awa.Digest, changes []awa.Change) (awa.Digest, error) {
	b := bucketOf(tx, bucketChanges)
	b.FillPercent = appendFill
	for _, c := range changes {
		digest = digest.Next(c)
		v := changeValue{c.Action, c.Data, c.Index, c.Term, c.Key, c.Asked, digest, 0}
		v.Sum = v.sum()
		value, err := json.Marshal(v)
		if err != nil {
			return digest, err
		}
		// A list that replaces another mostly has the same changes. Rewriting them would double the file.
		if bytes.Equal(value, b.Get(idKey(c.ID))) {
			continue
		}
		if err := b.Put(idKey(c.ID), value); err != nil {
			return digest, err
		}
	}
	return digest, nil
}

// decodeChange returns a stored change and the digest of the list up to it. In formatPlain the digest
// is zero and no checksum covers the Raft position.
func decodeChange(id uint64, value []byte) (c awa.Change, d awa.Digest, err error) {
	var v changeValue
	if err := json.Unmarshal(value, &v); err != nil {
		return c, d, damage("change %d can't be read: %v", id, err)
	}
	if v.Digest != (awa.Digest{}) && v.Sum != v.sum() {
		return c, d, damage("change %d is damaged: its checksum differs", id)
	}
	return awa.Change{ID: id, Action: v.Action, Data: v.Data, Index: v.Index, Term: v.Term, Key: v.Key,
		Asked: v.Asked}, v.Digest, nil
}

func metaValue(tx *bolt.Tx, key string) string {
	return string(bucketOf(tx, bucketMeta).Get([]byte(key)))
}

func isPlain(tx *bolt.Tx) bool { return metaValue(tx, keyFormat) == formatPlain }

// metaSum returns the checksum of bucketMeta, excluding keySum.
func metaSum(tx *bolt.Tx) string {
	sum := uint32(0)
	for k, v := range entries(bucketOf(tx, bucketMeta), nil) {
		if string(k) != keySum {
			sum = crc32.Update(sum, castagnoli, fmt.Appendf(nil, "%q %q\n", k, v))
		}
	}
	return strconv.FormatUint(uint64(sum), 16)
}

// putMeta writes the keys of bucketMeta that have changed. high is the highest Raft position of any change.
func putMeta(tx *bolt.Tx, m awa.Meta, head awa.Head, high place) error {
	high = high.max(m.Index, m.Term)
	if m.Voters.Index == 0 {
		m.Voters = awa.VoterSet{}
	}
	values := map[string]string{
		keyFormat:  format,
		keyUID:     m.UID,
		keyCluster: m.Cluster,
		keyHistory: m.History.String(),
		keyFork:    metaJSON(m.Fork),
		keyEpoch:   metaJSON(m.Epoch),
		keyIndex:   metaJSON(high.index),
		keyTerm:    metaJSON(high.term),
		keyProven:  metaJSON(&appliedByOwnRaft{high.index, m.Index, m.Term, m.State}),
		keyNext:    metaJSON(head.NextID),
		keyName:    head.ClusterName,
		keyVoters:  metaJSON(m.Voters),
	}
	changed := map[string][]byte{}
	for key, value := range values {
		if value != metaValue(tx, key) {
			changed[key] = []byte(value)
		}
	}
	if err := putAll(bucketOf(tx, bucketMeta), changed); err != nil {
		return err
	}
	return bucketOf(tx, bucketMeta).Put([]byte(keySum), []byte(metaSum(tx)))
}

// metaJSON returns v in JSON, or "" for a zero value.
func metaJSON(v any) string {
	if reflect.ValueOf(v).IsZero() {
		return ""
	}
	b, _ := json.Marshal(v) // numbers and strings can't fail
	return string(b)
}

// unproven is the state that getMeta returns if the file does not record it, as one from before keyProven.
const unproven = math.MaxUint64

// getMeta reads what putMeta wrote.
func getMeta(tx *bolt.Tx) (m awa.Meta, nextID uint64, high place, err error) {
	m.UID = metaValue(tx, keyUID)
	m.Cluster = metaValue(tx, keyCluster)
	m.History, err = awa.ParseHistory(metaValue(tx, keyHistory))
	switch {
	case err != nil:
		return m, 0, high, damage("%v", err)
	case m.UID == "":
		return m, 0, high, damage("it has no uid")
	case (m.Cluster == "") != (m.History == awa.History{}):
		return m, 0, high, damage("it has a cluster or a history, and not both")
	}
	var proven *appliedByOwnRaft
	fields := map[string]any{
		keyFork:   &m.Fork,
		keyEpoch:  &m.Epoch,
		keyIndex:  &high.index,
		keyTerm:   &high.term,
		keyProven: &proven,
		keyNext:   &nextID,
		keyVoters: &m.Voters,
	}
	for key, to := range fields {
		if err := json.Unmarshal([]byte(cmp.Or(metaValue(tx, key), "null")), to); err != nil {
			return m, 0, high, damage("the value of %s can't be read: %v", key, err)
		}
	}
	if proven == nil || proven.Of != high.index {
		proven = &appliedByOwnRaft{State: unproven, Index: high.index, Term: high.term}
	}
	m.Epoch = max(m.Epoch, m.History.Epoch)
	m.Index, m.Term, m.State = proven.Index, proven.Term, proven.State
	return m, nextID, high, nil
}
