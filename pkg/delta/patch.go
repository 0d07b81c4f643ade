package delta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// A patch is a series of steps. Each has three varints, and then new bytes: how many bytes of the old message to skip, how
// many to copy, and how many new ones follow.

const (
	// minCopy is the length from which a copy saves more than its step takes.
	minCopy = 5
	// skipCost makes a distant copy need more length, because a short one is probably a value of the next record.
	skipCost = 6
	// maxSkip limits the search for a field, so that the time is linear in the length.
	maxSkip = 200
)

var errPatch = errors.New("the peer sent an invalid " + Protocol + " frame")

// endsField reports whether a byte ends a name or a value, in JSON, in an HTTP header, or in Raft's MessagePack.
func endsField(b byte) bool { return b == ',' || b == ':' || b == '\n' || b >= 0x80 }

// fieldLength returns the length of the first field of text.
func fieldLength(text []byte) int {
	if i := slices.IndexFunc(text, endsField); i >= 0 {
		return i + 1
	}
	return len(text)
}

// sameFields returns the length of the whole fields with which two texts begin.
func sameFields(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	if n == len(a) && n == len(b) {
		return n
	}
	for n > 0 && !endsField(a[n-1]) {
		n--
	}
	return n
}

// samePunctuation returns the length of the punctuation with which two texts end.
func samePunctuation(a, b []byte) (n int) {
	limit := min(len(a), len(b)-len(bytes.TrimRight(b, ",\"]}\r\n")))
	for n < limit && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return n
}

// find returns where old has the first fields of message, and their length. Both are 0 if it has not.
func find(old, message []byte) (skip, length int) {
	for ; skip < min(len(old), maxSkip); skip += fieldLength(old[skip:min(len(old), maxSkip)]) {
		if length := sameFields(old[skip:], message); length >= minCopy+skip/skipCost {
			return skip, length
		}
	}
	return 0, 0
}

// appendPatch appends the patch that changes old into message.
func appendPatch(patch, old, message []byte) []byte {
	skip, copied := find(old, message)
	for len(message) > 0 {
		patch = binary.AppendUvarint(patch, uint64(skip))
		patch = binary.AppendUvarint(patch, uint64(copied))
		old = old[skip+copied:]
		message = message[copied:]
		added := 0
		skip = 0
		for ; added < len(message); added += fieldLength(message[added:]) {
			if skip, copied = find(old, message[added:]); copied > 0 {
				break
			}
		}
		kept := samePunctuation(old[:skip], message[:added])
		skip -= kept
		copied += kept
		added -= kept
		patch = binary.AppendUvarint(patch, uint64(added))
		patch = append(patch, message[:added]...)
		message = message[added:]
	}
	return patch
}

// applyPatch appends to an empty message what a patch makes of old: 1 to maxMessage bytes.
func applyPatch(message, old, patch []byte) ([]byte, error) {
	for len(patch) > 0 || len(message) == 0 {
		var numbers [3]int
		for i := range numbers {
			number, size := binary.Uvarint(patch)
			if size <= 0 || number > maxMessage {
				return nil, errPatch
			}
			numbers[i] = int(number)
			patch = patch[size:]
		}
		skip, copied, added := numbers[0], numbers[1], numbers[2]
		if skip+copied > len(old) || added > len(patch) || len(message)+copied+added > maxMessage {
			return nil, errPatch
		}
		message = append(message, old[skip:skip+copied]...)
		message = append(message, patch[:added]...)
		old = old[skip+copied:]
		patch = patch[added:]
	}
	return message, nil
}
