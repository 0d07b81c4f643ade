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
	// Boot is the boot that followed, as in Self. Unlike the times, it is the same for all agents and clocks.
	Boot string `json:"boot,omitempty"`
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
	return cmp.Or(
		checkRange("the at of crash", c.At, MaxUnix),
		checkRange("the back of crash", c.Back, MaxUnix),
		checkWord("the boot of crash", c.Boot, true),
	)
}

// Kill is the end of an agent that was not stopped, on a server that kept running.
type Kill struct {
	// Result is systemd's $SERVICE_RESULT, such as "oom-kill", "watchdog" or "signal". "" means unknown.
	Result string `json:"result,omitempty"`
	// Status is systemd's $EXIT_STATUS: an exit code, or a signal such as "KILL". "" means unknown.
	Status string `json:"status,omitempty"`
}

// String describes what happened to the agent, without a subject: "was killed (out of memory)".
func (k Kill) String() string {
	bySignal := k.Result == "signal" || k.Result == "core-dump"
	switch {
	case k.Result == "oom-kill":
		return "was killed (out of memory)"
	case k.Result == "watchdog":
		return "hung and was killed (systemd's watchdog)"
	case k.Result == "timeout":
		return "was killed (systemd's timeout)"
	case bySignal && k.Status != "":
		return "was killed (signal " + k.Status + ")"
	case k.Result == "exit-code" && k.Status != "":
		return "failed (exit code " + k.Status + ")"
	}
	return "ended without a clean stop"
}

// Check returns an error if a field is unsafe to print.
func (k *Kill) Check() error {
	if k == nil {
		return nil
	}
	return cmp.Or(checkWord("the result of killed", k.Result, true), checkWord("the status of killed", k.Status, true))
}
