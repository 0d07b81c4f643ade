package loss

import (
	"time"

	"are-we-alive/pkg/awa"
)

// The periods of the rule, in background checks. With the default interval, a slot is a minute.
const (
	slotChecks  = 12
	windowSlots = 10
	// waitChecks is how long a path is only suspected.
	waitChecks = 2 * slotChecks
	// staleChecks is how long a path counts after its last sample or report. Otherwise the clean paths to dead servers
	// would make a lossy link look like single paths.
	staleChecks = 2 * slotChecks
)

// history has this agent's own samples of one node. They expire with time, because some nodes are pinged less often than
// every check.
type history struct {
	interval time.Duration // of the checks in which its periods are counted
	samples  awa.Samples
	last     time.Duration // age of the Meter at the newest sample
	// perSlot counts the samples of the current slot and of the window before it, by slot number modulo its length.
	perSlot [windowSlots + 1]uint16
}

// add records a sample at the given age of the Meter.
func (h *history) add(lost bool, now time.Duration) {
	slots := time.Duration(len(h.perSlot))
	current := now / (slotChecks * h.interval)
	previous := h.last / (slotChecks * h.interval)
	for slot := max(previous, current-slots) + 1; slot <= current; slot++ {
		h.perSlot[slot%slots] = 0
	}
	h.perSlot[current%slots]++
	unexpired := 0
	for _, n := range h.perSlot {
		unexpired += int(n)
	}
	h.samples = h.samples.Add(lost).Newest(unexpired)
	h.last = now
}
