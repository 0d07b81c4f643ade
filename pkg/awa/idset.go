package awa

import (
	"encoding/binary"
	"iter"
	"math/bits"
)

// MaxIDSet is the size limit of an IDSet in bytes. 20,000 consecutive ids take 5,000 bytes.
const MaxIDSet = 24 << 10

// IDSet is a compact set of node ids. Ids are grouped into rows of eight. Each non-empty row is encoded as a
// varint, the number of empty rows skipped before it, and a byte with one bit per id. In JSON it is base64.
type IDSet []byte

// NewIDSet returns the set of ids, which must be ascending. Ids that do not fit into MaxIDSet are dropped.
func NewIDSet(ids iter.Seq[uint64]) IDSet {
	var set IDSet
	next := uint64(0) // the row after the last encoded row
	for id := range ids {
		row := id / 8
		if len(set) == 0 || row >= next {
			if len(set)+binary.MaxVarintLen64 >= MaxIDSet {
				break
			}
			set = append(binary.AppendUvarint(set, row-next), 0)
			next = row + 1
		}
		set[len(set)-1] |= 1 << (id % 8)
	}
	return set
}

// All returns the ids in ascending order. It stops at malformed data.
func (s IDSet) All() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for next := uint64(0); ; next++ {
			skipped, n := binary.Uvarint(s)
			if n <= 0 || n == len(s) || skipped > MaxNumber/8 {
				return
			}
			next += skipped
			if next > MaxNumber/8 {
				return
			}
			for row := s[n]; row != 0; row &= row - 1 {
				if !yield(next*8 + uint64(bits.TrailingZeros8(row))) {
					return
				}
			}
			s = s[n+1:]
		}
	}
}
