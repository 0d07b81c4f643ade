package awa

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits on the values that an agent sends.
const (
	// MaxWord is how many characters an id, a version or a code may have.
	MaxWord = 64
	// MaxText is how many bytes a sentence may have. A longer one is cut.
	MaxText = 1000
	// MaxNumber is the largest state, change, node id, Raft index or term. It is the most that Influx and the code that
	// reads bbolt and Raft data can handle.
	MaxNumber = math.MaxInt64
	// MaxEpoch is the largest epoch of a history. Each recovery adds one, which must never overflow.
	MaxEpoch = math.MaxUint32
	// MaxNodes is how many nodes a list may have, see List.Fits.
	MaxNodes = 20_000
	// MaxRead is the most nodes accepted in an answer. Older releases let a list exceed MaxNodes, and such a list must
	// be readable so that it can be shortened.
	MaxRead = 2 * MaxNodes
	// MaxVoters is the most voters in an answer. A cluster has more than five only while a voter is being replaced.
	MaxVoters = 16
	// MaxSeenBy is the most agents that a second opinion can name.
	MaxSeenBy = 64
	// MaxSees is the most nodes that a ping answer can report as not seen.
	MaxSees = 512
	// MaxFlapping is the most changes of a verdict that are counted.
	MaxFlapping = 1000
	// MaxRTT is the longest round trip, and the longest time of a sweep. No
	// call lasts as long.
	MaxRTT = time.Hour
	// MaxAge is the greatest age of a result.
	MaxAge = 24 * time.Hour
	// MaxUnix is the last second of the year 9999, in Unix seconds. Times
	// begin at 0, the year 1970.
	MaxUnix = 253_402_300_799
)

// CleanText sanitizes untrusted text for display. It truncates s to MaxText bytes, and returns one line of valid UTF-8
// without invisible or control characters.
func CleanText(s string) string {
	if len(s) > MaxText {
		const mark = "…"
		end := MaxText - len(mark)
		for end > 0 && !utf8.RuneStart(s[end]) {
			end--
		}
		s = s[:end] + mark
	}
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case r == utf8.RuneError || !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, s)
}

// checkWord checks an id or another short word. It accepts "" only if it is optional.
func checkWord(field, s string, optional bool) error {
	if s == "" && optional {
		return nil
	}
	if s == "" || len(s) > MaxWord || !madeOf(s, nameMarks+":+~") {
		return fmt.Errorf("%s is %q: it must be 1 to %d letters, digits and some of . _ : + ~ -", field, Clip(s), MaxWord)
	}
	return nil
}

// checkRange returns an error unless n is from 0 to most.
func checkRange[N ~int | ~int64 | ~uint64](field string, n, most N) error {
	if n < 0 || n > most {
		return fmt.Errorf("%s is %v: it must be from 0 to %v", field, n, most)
	}
	return nil
}

// checkNumber checks a state, an id, an index or a term.
func checkNumber(field string, n uint64) error { return checkRange(field, n, MaxNumber) }

// checkWords checks each word of a list.
func checkWords[S ~string](field string, all []S) error {
	return checkEach(field, all, func(s S) error { return checkWord("it", string(s), false) })
}

// checkEach returns the first error of a list's elements.
func checkEach[T any](field string, all []T, check func(T) error) error {
	for i, v := range all {
		if err := check(v); err != nil {
			return fmt.Errorf("element %d of %s: %w", i, field, err)
		}
	}
	return nil
}

// checkNameIn checks a node's name. It may be "" if it is optional.
func checkNameIn(field, name string, optional bool) error {
	if name == "" && optional {
		return nil
	}
	if err := CheckName(name); err != nil {
		return fmt.Errorf("%s is wrong: %w", field, err)
	}
	return nil
}

// checkTime returns an error unless t is zero or in the years 1970 to 9999.
func checkTime(field string, t time.Time) error {
	if !t.IsZero() && (t.Unix() < 0 || t.Unix() > MaxUnix) {
		return fmt.Errorf("%s is in the year %d: it must be from 1970 to 9999", field, t.UTC().Year())
	}
	return nil
}

func checkHistory(h History) error {
	return cmp.Or(checkRange("the history's epoch", h.Epoch, MaxEpoch), checkWord("the history's id", h.ID, h == History{}))
}

// Check returns an error if c is not a well-formed error code.
func (c Code) Check() error { return checkWord("code", string(c), false) }
