package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft sends each voter five to ten heartbeats within the timeout, at random times, and each wakes the leader twice. So a
// leader is calm while all goes well: it has raft send three heartbeats, to all voters at once, and it stretches
// raft's timeout so that raft's own timers don't expire in between. Neither the leader's lease nor the timeout of the
// other voters changes. At any sign of trouble, the leader returns to raft's own pace.

const (
	// calmHeartbeats is how many heartbeats a calm leader sends within Timing.Heartbeat.
	calmHeartbeats = 3
	// calmStretch is the factor for raft's timeout on a calm leader. Raft's timers then take 0.35 to 0.7 times
	// Timing.Heartbeat: longer than the calm interval, and short enough if a write blocks Raft's main loop.
	calmStretch = 3.5
	// calmAfter is how many times Timing.Heartbeat must pass without trouble before a leader is calm again.
	calmAfter = 10
)

// calmInterval returns the time between two heartbeats of a calm leader.
func (t Timing) calmInterval() time.Duration { return t.Heartbeat / calmHeartbeats }

// paceHeartbeats sets the pace of the heartbeats whenever this agent leads, until Raft stops.
func (c *Consensus) paceHeartbeats(r *run) {
	timing := c.cfg.Timing
	for {
		var due <-chan time.Time // nil unless this agent leads
		if r.leads() {
			every := timing.calmInterval()
			if len(r.servers()) < 2 {
				every = timing.Tick
			}
			due = time.After(c.Metronome.Next(every))
		}
		select {
		case <-r.streams.ctx.Done():
			return
		case <-r.LeaderCh():
		case <-due:
		}
		if c.isCalm(r) {
			c.setTimeout(r, time.Duration(calmStretch*float64(timing.Heartbeat)))
			r.VerifyLeader() // sends a heartbeat to all voters
		} else {
			c.setTimeout(r, timing.Heartbeat)
		}
	}
}

// isCalm reports whether this agent leads other agents, and nothing threatens its heartbeats.
func (c *Consensus) isCalm(r *run) bool {
	if !r.leads() || len(r.servers()) < 2 {
		return false
	}
	if c.Disk.writing() > 0 { // Raft's main loop may be waiting for it
		return false
	}
	troubleAt := r.transport.troubleAt.Load()
	return troubleAt == nil || time.Since(*troubleAt) >= calmAfter*c.cfg.Timing.Heartbeat
}

// setTimeout sets raft's heartbeat and election timeouts.
func (c *Consensus) setTimeout(r *run, timeout time.Duration) {
	rc := r.ReloadableConfig()
	if rc.HeartbeatTimeout == timeout {
		return
	}
	rc.HeartbeatTimeout = timeout
	rc.ElectionTimeout = timeout
	if err := r.ReloadConfig(rc); err != nil {
		c.log.Info("can't change the heartbeat rate", "error", err)
	}
}

// noteTrouble keeps the leader from being calm for a while.
func (t *transport) noteTrouble() { t.troubleAt.Store(new(time.Now())) }

// isHeartbeat reports whether a request says nothing about the log.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0 && len(req.Entries) == 0
}

// heartbeat sends a heartbeat and returns the voter's answer. If that is late, it sends the heartbeat again on another
// stream, because a stream that has lost packets can stall for longer than the voter waits.
func (t *transport) heartbeat(id raft.ServerID, target raft.ServerAddress,
	req raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	type answer struct {
		resp raft.AppendEntriesResponse
		err  error
	}
	answers := make(chan answer, 2)
	send := func() { // ends with the transport's timeout, or with Close
		var a answer
		a.err = t.NetworkTransport.AppendEntries(id, target, &req, &a.resp)
		answers <- a
	}
	go send()
	late := time.AfterFunc(t.c.cfg.Timing.calmInterval(), func() {
		t.noteTrouble()
		send()
	})
	defer late.Stop()
	first := <-answers
	return first.resp, first.err
}
