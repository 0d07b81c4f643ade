//go:build !linux

package host

import "time"

// Slept returns 0, because only Linux says how long the computer has been suspended.
func Slept() time.Duration { return 0 }
