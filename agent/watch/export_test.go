package watch

// Queued is the function with which a loadMeter samples the scheduler.
var Queued = isRunQueueLong

// NewLoad returns the busy method of a loadMeter that samples f instead.
func NewLoad(f func() bool) (busy func() bool) { return (&loadMeter{queued: f}).busy }
