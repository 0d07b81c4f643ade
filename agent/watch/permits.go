package watch

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// Each ping needs a permit to start. A slow ping returns its permit and keeps waiting without it, so that dead nodes don't
// delay the others.

const (
	// permitTime is how long a ping may hold a permit without an answer.
	permitTime = 50 * time.Millisecond
	// firstPermits is how many pings a sweep starts at once, before any of them has ended.
	firstPermits = 32
)

// pingAll starts the pings of some tasks. It begins with few permits and adds one for each permit that is returned, so
// their number doubles with each round trip.
// It adds none while this process is busy, because that would only delay all pings.
//
// A ping that returns its permit also says how long the next ping may hold it.
func (s *sweep) pingAll(tasks []*task) {
	started := 0
	defer func() { s.noteUnstarted(tasks, started) }()
	most := s.m.cfg.InFlight
	granted := min(most, firstPermits)
	free := granted
	permit := permitTime
	returned := make(chan time.Duration, most)
	ctx := s.ctx // limits when pings may start
	if !s.pingStartDeadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, s.pingStartDeadline)
		defer cancel()
	}
	release := func(next time.Duration) {
		<-s.m.fastPingSlots
		returned <- next
	}
	for t := range s.inPingOrder(tasks) {
		if free == 0 {
			select {
			case permit = <-returned:
				free++
			case <-ctx.Done():
				return
			}
			if granted < most && !s.m.cfg.Busy() {
				granted++
				free++
			}
		}
		if s.mustStopPinging() {
			s.noteShortage(awa.Faultf(awa.ErrShortage, "the open-file limit allows %d pings at once, too few for %d "+
				"nodes: raise LimitNOFILE= or ulimit -n", s.m.cfg.MaxOpen, len(tasks)))
			return
		}
		if !s.m.acquirePingSlot(ctx) {
			return
		}
		free--
		started++
		s.startPing(t, permit, release)
	}
}

// noteUnstarted sets the evidence notStarted in each task whose ping was not started. started is the number of started
// pings.
func (s *sweep) noteUnstarted(tasks []*task, started int) {
	if started == len(tasks) {
		return
	}
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.ranOutOfTime = true
	for _, t := range tasks {
		if !t.hasStarted {
			t.Own = notStarted
		}
	}
}

// acquirePingSlot waits until the limits shared by all sweeps allow another ping. It returns false if ctx ends first.
func (m *Monitor) acquirePingSlot(ctx context.Context) bool {
	if ctx.Err() != nil { // otherwise select could pick a free slot although ctx has ended
		return false
	}
	select {
	case m.pendingPingSlots <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	select {
	case m.fastPingSlots <- struct{}{}:
		return true
	case <-ctx.Done():
		<-m.pendingPingSlots
		return false
	}
}

// shorterPermitTime returns how long a ping may hold a permit after a slow ping. Each consecutive dead node holds the permit
// for less time, so a thousand dead nodes cost little more than one.
func shorterPermitTime(permit time.Duration) time.Duration {
	return max(permit/2, permitTime/64)
}
