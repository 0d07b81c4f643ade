package awa

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/pkg/words"
)

// Majority returns how many of all voters must agree on an edit.
func Majority(voters int) int { return voters/2 + 1 }

// MaxElectionTime is the longest time without a leader that a normal election explains.
const MaxElectionTime = 10 * time.Second

// VoterSet is a committed Raft configuration. Use Mark to find the newer of two sets.
type VoterSet struct {
	// Index is the position of the configuration in Raft's log. It also grows when an agent without a vote is added.
	Index uint64   `json:"index"`
	Term  uint64   `json:"term"` // the term of the leader that reported it
	UIDs  []string `json:"uids"`
	// Since is the position at which exactly these agents became the voters.
	// It is 0 in a set that was stored without it, and Index then takes its place.
	Since uint64 `json:"since,omitempty"`
}

// Then returns the set that follows v when the configuration at index has the voters uids.
func (v VoterSet) Then(index uint64, uids []string) VoterSet {
	next := VoterSet{Index: index, UIDs: uids, Since: index}
	if v.HasSameVoters(next) {
		next.Since = v.Mark().Since
	}
	return next
}

// Merge returns the newer of two sets. If they have the same voters, it has the later Index and the later Since.
func (v VoterSet) Merge(other VoterSet) VoterSet {
	switch {
	case v.HasSameVoters(other):
		since := max(v.Mark().Since, other.Mark().Since) // before Index changes, because Mark can fall back on it
		v.Index = max(v.Index, other.Index)
		v.Since = since
	case other.Mark().After(v.Mark()):
		return other
	}
	return v
}

// HasSameVoters reports whether both sets have the same agents.
func (v VoterSet) HasSameVoters(other VoterSet) bool {
	return slices.Equal(slices.Sorted(slices.Values(v.UIDs)), slices.Sorted(slices.Values(other.UIDs)))
}

// Mark returns the short form of the set. A set without voters has the zero VoterMark.
func (v VoterSet) Mark() VoterMark {
	if len(v.UIDs) == 0 {
		return VoterMark{}
	}
	mark := VoterMark{Since: cmp.Or(v.Since, v.Index)}
	for _, uid := range v.UIDs {
		hash := fnv.New32a()
		hash.Write([]byte(uid))
		mark.Sum += hash.Sum32()
	}
	return mark
}

// VoterMark is a VoterSet in a form that is short enough for every request. It orders the sets of one history.
//
// The order uses Since and not Index, because a voter that was restored from a snapshot can lengthen its log by
// itself, but needs other agents to change the voters.
type VoterMark struct {
	Since uint64 // see VoterSet
	Sum   uint32 // of the hashes of the uids
}

// After reports whether m is newer than old. Different voters can have the same Since only after a rollback; the sum
// then decides, so that all agents choose the same.
func (m VoterMark) After(old VoterMark) bool {
	return cmp.Or(cmp.Compare(m.Since, old.Since), cmp.Compare(m.Sum, old.Sum)) > 0
}

// String returns the form used on the wire, such as "12.5f3a0c21". The zero VoterMark returns "".
func (m VoterMark) String() string {
	if m == (VoterMark{}) {
		return ""
	}
	return strconv.FormatUint(m.Since, 10) + "." + strconv.FormatUint(uint64(m.Sum), 16)
}

// ParseVoterMark is the inverse of String.
func ParseVoterMark(s string) (VoterMark, error) {
	if s == "" {
		return VoterMark{}, nil
	}
	decimal, hex, _ := strings.Cut(s, ".")
	since, sinceErr := strconv.ParseUint(decimal, 10, 64)
	sum, sumErr := strconv.ParseUint(hex, 16, 32)
	if sinceErr != nil || sumErr != nil {
		return VoterMark{}, fmt.Errorf("%q does not identify a set of voters: it looks like 12.5f3a0c21", words.Clip(s))
	}
	return VoterMark{since, uint32(sum)}, nil
}
