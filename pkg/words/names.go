package words

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Names lists node names in natural order, in about room bytes: "n1-n9, n12 and 7 more". Three or more consecutively
// numbered names become a span. It never cuts a name, and shows at least one.
func Names(names []string, room int) string {
	var spans []string
	rest := slices.SortedFunc(slices.Values(names), CompareNames)
	for len(rest) > 0 {
		span, length := firstSpan(rest)
		if len(spans) > 0 && len(List(append(spans, span), len(rest)-length)) > room {
			break
		}
		spans = append(spans, span)
		rest = rest[length:]
	}
	return List(spans, len(rest))
}

// firstSpan returns the span that sorted names begin with, and how many names it has.
func firstSpan(names []string) (span string, length int) {
	length = 1
	for length < len(names) && names[length] == nextName(names[length-1]) {
		length++
	}
	first, last := names[0], names[length-1]
	switch {
	case length < 3:
		return first, 1
	case strings.Contains(first, "-"):
		return first + " to " + last, length
	}
	return first + "-" + last, length
}

// nextName returns the name with the next number, such as n10 for n09. It returns "" if name doesn't end in a number.
func nextName(name string) string {
	stem := strings.TrimRight(name, "0123456789")
	number, err := strconv.ParseUint(name[len(stem):], 10, 63)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s%0*d", stem, len(name)-len(stem), number+1)
}

// CompareNames compares names as a person sorts them: web2 before web10, without regard
// to case.
func CompareNames(a, b string) int {
	restA, restB := strings.ToLower(a), strings.ToLower(b)
	for restA != "" && restB != "" {
		digitsA, digitsB := leadingDigits(restA), leadingDigits(restB)
		if digitsA == 0 || digitsB == 0 {
			if restA[0] != restB[0] {
				return cmp.Compare(restA[0], restB[0])
			}
			restA, restB = restA[1:], restB[1:]
			continue
		}
		if order := compareNumbers(restA[:digitsA], restB[:digitsB]); order != 0 {
			return order
		}
		restA, restB = restA[digitsA:], restB[digitsB:]
	}
	return cmp.Or(cmp.Compare(len(restA), len(restB)), cmp.Compare(a, b))
}

// compareNumbers compares two decimal numbers of any length.
func compareNumbers(a, b string) int {
	a = strings.TrimLeft(a, "0")
	b = strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// leadingDigits returns how many digits s starts with.
func leadingDigits(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }
