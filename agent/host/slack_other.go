//go:build !linux

package host

// RelaxTimers does nothing, because only Linux has timer slack.
func RelaxTimers() {}

// WithExactTimers calls start.
func WithExactTimers(start func() error) error { return start() }
