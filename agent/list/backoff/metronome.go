package backoff

import "time"

// Metronome lets periodic jobs run at the same moments. Waking an idle process costs more than most jobs do, so jobs
// whose intervals divide each other should share one. Make one with NewMetronome.
type Metronome struct{ start time.Time }

// NewMetronome returns a Metronome that starts now.
func NewMetronome() Metronome { return Metronome{time.Now()} }

// Next returns the pause until the next multiple of every from the start.
func (m Metronome) Next(every time.Duration) time.Duration { return every - time.Since(m.start)%every }
