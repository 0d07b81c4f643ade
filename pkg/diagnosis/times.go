package diagnosis

import "time"

// Earlier returns the earlier of two times. A zero time is unknown, so the other one is returned.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Later returns the later of two times. A zero time is unknown, so the other one is returned.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
