package events

import (
	"math"
	"slices"
	"time"
)

// moment is a time relative to the end of a History, so the past is negative. It is smaller and faster than a time.Time.
type moment = time.Duration

// never is later than any other moment.
const never = moment(math.MaxInt64)

// longAgo is the earliest moment. It leaves room to subtract any awa.Seconds.
const longAgo = -100 * 365 * 24 * time.Hour

// steps is a value that changes over time. It is sorted, and the value is zero before the first step.
type steps[T any] []step[T]

type step[T any] struct {
	at    moment
	value T
}

// set sets the value from a moment on. It replaces later steps, so after the clock was set back, the newer events win.
func (s *steps[T]) set(at moment, value T) {
	n := len(*s)
	for n > 0 && (*s)[n-1].at >= at {
		n--
	}
	if n == cap(*s) { // append would grow a long slice in small steps
		*s = slices.Grow(*s, n)
	}
	*s = append((*s)[:n], step[T]{at, value})
}

// last returns the last step. If there is none, it returns the zero value from before all time.
func (s steps[T]) last() step[T] {
	if len(s) == 0 {
		return step[T]{at: -never}
	}
	return s[len(s)-1]
}

// cursor reads steps from the past to the present.
type cursor[T any] struct {
	value T
	rest  steps[T]
}

// seek moves to a moment, and returns when the value changes next.
func (c *cursor[T]) seek(at moment) (next moment) {
	for len(c.rest) > 0 && c.rest[0].at <= at {
		c.value = c.rest[0].value
		c.rest = c.rest[1:]
	}
	if len(c.rest) == 0 {
		return never
	}
	return c.rest[0].at
}
