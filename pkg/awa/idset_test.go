package awa_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"are-we-alive/pkg/awa"
)

// A set returns the ids that it was made from, and its encoding is compact.
func TestIDSet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	half := make([]uint64, 0, 10_000)
	for id := range uint64(10_000) {
		if random.IntN(2) == 0 {
			half = append(half, id+1)
		}
	}
	for name, test := range map[string]struct {
		ids  []uint64
		most int
	}{
		"none":           {nil, 0},
		"small":          {[]uint64{0, 1, 7, 8, 9, 63, 64, 200}, 12},
		"far apart":      {[]uint64{3, 1 << 20, 1 << 40, awa.MaxNumber}, 30},
		"the largest":    {[]uint64{awa.MaxNumber}, 10},
		"half of 10,000": {half, 2502},
	} {
		t.Run(name, func(t *testing.T) {
			set := awa.NewIDSet(slices.Values(test.ids))
			if got := slices.Collect(set.All()); !slices.Equal(got, test.ids) || len(set) > test.most {
				t.Errorf("%d bytes for %d ids: %v", len(set), len(got), got)
			}
		})
	}
}

// A truncated set returns only the ids before the cut.
func TestIDSet_cut(t *testing.T) {
	set := awa.NewIDSet(slices.Values([]uint64{3, 1 << 20}))
	for length := 2; length < len(set); length++ {
		if got := slices.Collect(set[:length].All()); !slices.Equal(got, []uint64{3}) {
			t.Errorf("%d of %d bytes: %v", length, len(set), got)
		}
	}
}

// NewIDSet drops the ids that exceed MaxIDSet.
func TestIDSet_long(t *testing.T) {
	set := awa.NewIDSet(func(yield func(uint64) bool) {
		for id := uint64(1); ; id += 100_000 {
			if !yield(id) {
				return
			}
		}
	})
	if err := (awa.Self{Name: "n1", UID: "u", Hears: set}).Check(); err != nil || len(set) > awa.MaxIDSet {
		t.Errorf("%d bytes: %v", len(set), err)
	}
}

// Any bytes that pass Self.Check decode to ascending ids within the limits.
func FuzzIDSet(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte{0, 255, 3, 1})
	f.Add([]byte{0x80})
	f.Add(bytes.Repeat([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f, 1}, 2))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 1})
	f.Fuzz(func(t *testing.T, set []byte) {
		if (awa.Self{Name: "n1", UID: "u", Hears: set}).Check() != nil {
			return
		}
		ids := slices.Collect(awa.IDSet(set).All())
		if len(ids) > awa.MaxNodes || !slices.IsSorted(ids) || len(slices.Compact(slices.Clone(ids))) != len(ids) {
			t.Errorf("All = %v, want at most %d ids, sorted and distinct", ids, awa.MaxNodes)
		}
		if len(ids) > 0 && ids[len(ids)-1] > awa.MaxNumber {
			t.Errorf("%d is too large", ids[len(ids)-1])
		}
	})
}
