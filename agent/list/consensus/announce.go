package consensus

import "github.com/hashicorp/raft"

// Raft's heartbeats don't say what is committed. A voter learns that with the next entry, or from an empty message that
// the leader sends every Timing.Commit. Those messages cost an idle leader as much as its heartbeats, so they are
// rare, and the leader appends an empty entry whenever a voter may have something to learn:
//
//   - the leader has applied an edit or a configuration, also one of the previous leader;
//   - a voter answers again, because it forgets what is committed when it restarts.

// announcements holds at most one request to announce what is committed.
type announcements chan struct{}

// request asks for an announcement. It never blocks.
func (a announcements) request() {
	select {
	case a <- struct{}{}:
	default:
	}
}

// requestOnReturn asks for an announcement whenever a voter answers a heartbeat after one has failed.
func (a announcements) requestOnReturn(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, returned := o.Data.(raft.ResumedHeartbeatObservation); returned {
			a.request()
		}
		return false
	}))
}

// keepAnnouncing serves the requests until Raft stops.
func (c *Consensus) keepAnnouncing(r *run, requests announcements) {
	for {
		select {
		case <-r.streams.ctx.Done():
			return
		case <-requests:
		}
		if !r.leads() || len(r.servers()) < 2 {
			continue
		}
		if outdated, err := c.outdated(r); err == nil && !outdated {
			r.Barrier(c.cfg.Timing.Heartbeat)
		}
	}
}
