package disks

import "time"

// An ext4 that can't read from its disk never gets as far as a write, so the kernel never gives up on it. Only its errors
// tell it from one that has survived a short outage: they keep coming.

const (
	// seriesErrors and seriesTime are the fewest errors, and the shortest time, of a series that counts as a failure.
	seriesErrors = 3
	seriesTime   = time.Minute
	// seriesGap without an error ends a series. An idle volume may be used only by a nightly job.
	seriesGap = 25 * time.Hour
)

// errorLog describes some errors of an ext4. It is zero if there are none.
type errorLog struct {
	count       int64
	first, last time.Time
}

// series follows the errors of one mounted ext4.
type series struct {
	errorLog           // several errors between two looks count as one
	seen     time.Time // the kernel's last error at the previous look
}

// addSeries sets keepsFailing, and returns the series by device. before is the previous result, or nil at the agent's start.
func addSeries(all []fileSystem, before map[string]series) map[string]series {
	after := map[string]series{}
	for i, fs := range all {
		kernel := fs.errorLog
		s, wasMounted := before[fs.device]
		switch {
		case before == nil && kernel.mayBeOneSeries(): // a restart must not look like a recovery
			s.errorLog = kernel
		case !wasMounted, kernel.count == 0:
			s.errorLog = errorLog{}
		case kernel.last.IsZero(), kernel.last.Equal(s.seen):
		case s.count == 0:
			s.errorLog = errorLog{count: 1, first: kernel.last, last: kernel.last}
		default:
			s.errorLog = errorLog{count: s.count + 1, first: s.first, last: kernel.last}
		}
		if time.Since(s.last) > seriesGap {
			s.errorLog = errorLog{}
		}
		s.seen = kernel.last
		after[fs.device] = s
		all[i].keepsFailing = s.count >= seriesErrors && s.last.Sub(s.first) >= seriesTime
	}
	return after
}

// mayBeOneSeries reports whether there are enough errors to fill the time from the first to the last.
func (l errorLog) mayBeOneSeries() bool { return int64(l.last.Sub(l.first)/seriesGap) < l.count-1 }
