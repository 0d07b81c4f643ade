package echo

import (
	"encoding/binary"
	"syscall"
	"time"
)

// roundTripOf returns the round trip of a reply that was just read, without the time that it waited for this process.
// control has the reply's control messages.
func roundTripOf(sent time.Time, control []byte) time.Duration {
	now := time.Now()
	took := now.Sub(sent)
	arrived, ok := arrivalOf(control)
	if waited := now.Sub(arrived); ok && waited > 0 && waited < took { // the kernel uses the wall clock, which can jump
		return took - waited
	}
	return took
}

// arrivalOf returns when the kernel received a packet. See SO_TIMESTAMP in socket(7).
func arrivalOf(control []byte) (at time.Time, ok bool) {
	messages, _ := syscall.ParseSocketControlMessage(control) // nil on error
	for _, m := range messages {
		if m.Header.Level == syscall.SOL_SOCKET && m.Header.Type == syscall.SCM_TIMESTAMP {
			var stamp syscall.Timeval
			_, err := binary.Decode(m.Data, binary.NativeEndian, &stamp)
			return time.Unix(stamp.Unix()), err == nil
		}
	}
	return time.Time{}, false
}
