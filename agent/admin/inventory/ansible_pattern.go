package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// rangeLetters is the order of letters in a range.
const rangeLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

var (
	bracketedPatternPort = regexp.MustCompile(`^\[((?:[^\[\]]|\[[^\]]*\])+)\]:(\d+)$`)
	plainPatternPort     = regexp.MustCompile(`^((?:[^:\[\]]|\[[^\]]*\])+):(\d+)$`)
	bracketedText        = regexp.MustCompile(`\[[^\]]*\]?`)
	rangeBounds          = regexp.MustCompile(`^\[(?:(\d*):(\d+)|([a-zA-Z]):([a-zA-Z]))(?::0*([1-9]\d{0,17}))?\]$`)
)

// cutPatternPort splits HOST:PORT or [HOST]:PORT, where HOST can have ranges. The port is "" if there is none.
func cutPatternPort(pattern string) (host, port string) {
	for _, form := range []*regexp.Regexp{bracketedPatternPort, plainPatternPort} {
		if found := form.FindStringSubmatch(pattern); found != nil {
			return found[1], found[2]
		}
	}
	return pattern, ""
}

// expandRanges returns the names that a pattern such as db[01:10:3]-[a:c] stands for. It counts them first, so a huge
// range fails at once.
func expandRanges(pattern string) ([]string, error) {
	if isTemplate(pattern) {
		return nil, errors.New("the host name is " + flawTemplate + ": write the name itself")
	}
	if len(pattern) > 2*awa.MaxHost {
		return nil, fmt.Errorf("%q is too long for a host name", words.Clip(pattern))
	}
	var ranges []nameRange
	total := int64(1)
	for _, text := range bracketedText.FindAllString(pattern, -1) {
		r, err := parseNameRange(text)
		if err != nil {
			return nil, err
		}
		total *= r.count()
		if total > awa.MaxNodes {
			return nil, fmt.Errorf(tooMany, awa.MaxNodes)
		}
		ranges = append(ranges, r)
	}
	between := bracketedText.Split(pattern, -1)
	names := []string{between[0]}
	for i, r := range ranges {
		var longer []string
		for _, name := range names {
			for n := range r.count() {
				longer = append(longer, name+r.item(n)+between[i+1])
			}
		}
		names = longer
	}
	return names, nil
}

// nameRange is a range of numbers, or of indexes in rangeLetters.
type nameRange struct {
	first, last, stride int64
	letters             bool
	width               int // numbers are padded with zeros to this width
}

// parseNameRange parses [FIRST:LAST] or [FIRST:LAST:STRIDE].
func parseNameRange(text string) (nameRange, error) {
	found := rangeBounds.FindStringSubmatch(text)
	if found == nil {
		return nameRange{}, fmt.Errorf("%q is not a range: write it like [01:20], [a:f] or [1:9:2]", words.Clip(text))
	}
	r := nameRange{letters: found[3] != ""}
	r.stride, _ = strconv.ParseInt(cmp.Or(found[5], "1"), 10, 64) // the pattern allows only valid numbers
	if r.letters {
		r.first = int64(strings.Index(rangeLetters, found[3]))
		r.last = int64(strings.Index(rangeLetters, found[4]))
	} else {
		// ParseInt returns the largest number for one that is too large, and the checks below then apply.
		r.first, _ = strconv.ParseInt(cmp.Or(found[1], "0"), 10, 64)
		r.last, _ = strconv.ParseInt(found[2], 10, 64)
	}
	if strings.HasPrefix(found[1], "0") {
		r.width = len(found[1])
	}
	switch {
	case r.last < r.first:
		return r, fmt.Errorf("the range %s ends before it starts", words.Clip(text))
	case (r.last-r.first)/r.stride >= awa.MaxNodes:
		return r, fmt.Errorf(tooMany, awa.MaxNodes)
	}
	return r, nil
}

func (r nameRange) count() int64 { return (r.last-r.first)/r.stride + 1 }

func (r nameRange) item(n int64) string {
	at := r.first + n*r.stride
	if r.letters {
		return rangeLetters[at : at+1]
	}
	return fmt.Sprintf("%0*d", r.width, at)
}
