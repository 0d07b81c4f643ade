package awa

import (
	"cmp"
	"time"
)

const (
	// CrashWarningPeriod is how long after its return a server's unexpected reboot is a warning.
	CrashWarningPeriod = time.Hour
	// CrashShownPeriod is how long after its return a status still has that reboot.
	CrashShownPeriod = 24 * time.Hour
)

// Crash is a reboot of a server whose agent had not been stopped: a crash or a power loss. A restored snapshot looks the
// same.
type Crash struct {
	// At is when the server was last known to run before that, in Unix seconds. 0 means unknown.
	At int64 `json:"at,omitempty"`
	// Back is when its agent started again, in Unix seconds.
	Back int64 `json:"back"`
	// Dismissed is set if the node has been under maintenance since, which ends the warning for good.
	Dismissed bool `json:"dismissed,omitempty"`
}

// Warns reports whether the crash is still a warning.
func (c *Crash) Warns(now time.Time) bool {
	return c != nil && !c.Dismissed && now.Sub(time.Unix(c.Back, 0)) < CrashWarningPeriod
}

func (c *Crash) check() error {
	if c == nil {
		return nil
	}
	return cmp.Or(checkRange("the at of crash", c.At, MaxUnix), checkRange("the back of crash", c.Back, MaxUnix))
}
