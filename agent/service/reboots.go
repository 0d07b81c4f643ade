package service

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// Each announced reboot gets a new grace, so a server that keeps rebooting would never be reported. Its own agent counts
// the reboots, because then all other agents agree, even those that have restarted meanwhile.

const (
	// maxReboots is how many reboots in a row are announced as planned. A patch night can need three.
	maxReboots = 3
	// rebootsForgottenAfter is how long the agent must run to end a row of reboots.
	rebootsForgottenAfter = 30 * time.Minute
)

// rebootCount is the file that has the number of reboots in a row.
type rebootCount string

// countReboots returns the count in a data directory. stop ends the timer that forgets it.
func countReboots(dataDir string) (c rebootCount, stop func() bool) {
	c = rebootCount(filepath.Join(dataDir, "reboots"))
	return c, time.AfterFunc(rebootsForgottenAfter, c.forget).Stop
}

func (c rebootCount) forget() { os.Remove(string(c)) }

// record counts a stop of the agent, and returns the reason to announce. If the file can't be used, no reboot counts.
func (c rebootCount) record(why awa.StopReason) awa.StopReason {
	if why == awa.StopShutdown {
		c.forget()
	}
	if why != awa.StopReboot {
		return why
	}
	text, _ := files.Read(string(c), 20, nil)
	earlier, _ := strconv.Atoi(string(text))
	os.WriteFile(string(c), []byte(strconv.Itoa(earlier+1)), 0o600)
	if earlier >= maxReboots {
		return awa.StopRebootLoop
	}
	return why
}
