package daemon

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"are-we-alive/agent/availability"
	"are-we-alive/agent/events"
	"are-we-alive/agent/host"
	"are-we-alive/agent/status"
	"are-we-alive/pkg/awa"
)

// newEventLog returns an event log that can tell the computer's sleep from a step of its clock.
func newEventLog(stored events.Store, cfg Config) *events.Log {
	log := events.New(stored, cfg.Clock, cfg.Log)
	awake := log.Elapsed
	sleptBefore := host.Slept()
	log.Elapsed = func() time.Duration { return awake() + host.Slept() - sleptBefore }
	return log
}

// isFarNode implements events.Recorder.IsFar. It looks up no name. A device with a private address is not far, because it
// is often behind the same router, like a branch's printer in another VLAN.
func (d *Daemon) isFarNode(n *awa.NodeStatus) bool {
	if n.Web != nil {
		return d.isFar(n.Web.Address)
	}
	address := n.Node.Host
	if known := d.names.Remembered(address); len(known) > 0 {
		address = known[0]
	}
	ip, err := netip.ParseAddr(address)
	return err == nil && !ip.IsPrivate() && d.isFar(address)
}

// recordTimeout is the least time for an agent's first answer. It must read all its events.
const recordTimeout = 3 * time.Second

// availabilitySource implements server.RecordSource.
type availabilitySource struct {
	*Daemon
	remote    availability.Remote
	collector *availability.Collector
}

func (d *Daemon) newAvailabilitySource() *availabilitySource {
	s := &availabilitySource{Daemon: d, remote: availability.Remote{Client: d.client, Log: d.log}}
	s.collector = &availability.Collector{UID: d.store.Meta().UID, Nodes: d.store.Nodes, Fetcher: s.fetcher,
		Timeout: max(d.cfg.PingTimeout, recordTimeout)}
	return s
}

func (s *availabilitySource) Combined(q awa.AvailabilityQuery) (awa.Availability, error) {
	return s.collector.Availability(q)
}

func (s *availabilitySource) Record(ctx context.Context, of uint64, q awa.RecordQuery) (awa.Record, error) {
	if of == 0 {
		return s.own(q)
	}
	agent, isListed := s.store.Node(of)
	if !isListed || agent.Kind() != awa.KindAgent || agent.IsOutboundOnly() {
		return awa.Record{}, awa.Faultf(awa.ErrUnknownNode, "the list has no agent with the id %d that accepts calls", of)
	}
	return s.remote.Record(ctx, agent, q), nil
}

// fetcher returns a function that fetches records along the paths that worked in the last sweep.
func (s *availabilitySource) fetcher() availability.Fetch {
	detours := status.NewDetours(s.store.Nodes(), s.watch.Last().Nodes)
	return func(ctx context.Context, agent awa.Node, q awa.RecordQuery) awa.Record {
		if agent.UID == s.collector.UID {
			record, err := s.own(q)
			if err != nil {
				s.log.Warn("this agent's record is left out of a report", "error", err)
				record.Missing = awa.RecordUnreadable
			}
			return record
		}
		switch via := detours.Via(&agent); {
		case via == nil:
			return awa.Record{AgentID: agent.ID, Missing: awa.RowNoAnswer}
		case via.ID != agent.ID:
			return s.remote.RecordVia(ctx, *via, agent, q)
		}
		return s.remote.Record(ctx, agent, q)
	}
}

// own returns this agent's record.
func (s *availabilitySource) own(q awa.RecordQuery) (record awa.Record, err error) {
	own, isListed := s.store.Agent(s.collector.UID)
	if !isListed {
		return record, awa.Faultf(awa.ErrUnknownNode, "agent %s is not on the node list", s.cfg.Name)
	}
	listed := []awa.Node{own}
	if !q.OwnOnly {
		listed = s.store.Nodes()
	}
	swept := s.watch.Last().Nodes
	current := make([]awa.NodeStatus, len(listed))
	for i, n := range listed {
		byID := func(st awa.NodeStatus, id uint64) int { return cmp.Compare(st.Node.ID, id) }
		if at, wasSwept := slices.BinarySearchFunc(swept, n.ID, byID); wasSwept {
			current[i] = swept[at]
		}
		current[i].Node = n
	}
	record.AgentID = own.ID
	period := events.Period{Since: q.Since, Until: q.Until}
	if q.OwnOnly {
		record.Nodes, err = s.events.RecordOf(current[0], period)
	} else {
		record.Nodes, err = s.events.Record(current, period)
	}
	return record, err
}
