package watch

// Queued is what a load asks whether goroutines wait for a processor.
var Queued = queued

// NewLoad returns the busy method of a load that asks f instead.
func NewLoad(f func() bool) (busy func() bool) { return (&load{queued: f}).busy }
