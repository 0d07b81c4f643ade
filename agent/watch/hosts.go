package watch

import (
	"net/netip"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// HostNames returns the host names of the nodes, with true for those whose servers may have moved: a node without an
// agent that is not online, or an agent that calls but doesn't answer, or in whose place something else answers.
func (m *Monitor) HostNames() map[string]bool {
	mayHaveMoved := map[string]bool{}
	for _, n := range m.cfg.Nodes() {
		if isHostName(n.Host) && !n.IsOutboundOnly() {
			mayHaveMoved[n.Host] = false
		}
	}
	last := m.Last().Nodes
	for i := range last {
		st := &last[i]
		isSuspect := st.Verdict != awa.Online && (st.Calls || st.Verdict == awa.Mismatch || st.Node.Kind() != awa.KindAgent)
		if _, isListed := mayHaveMoved[st.Node.Host]; isListed && isSuspect {
			mayHaveMoved[st.Node.Host] = true
		}
	}
	return mayHaveMoved
}

// awaitsLookup reports whether a node without a result waits for the first lookup of its name. The watchers of a port
// don't say why they have none, but nothing else delays its first probe.
func (s *sweep) awaitsLookup(t *task) bool {
	if t.IsOutboundOnly {
		return false
	}
	if !t.AcceptsPings {
		isNewPort := t.kind == awa.KindTCP && t.node.Verdict == "" && isHostName(t.entry.Host)
		return isNewPort || s.m.cfg.AwaitsLookup(t.entry.Host)
	}
	return t.Own != nil && t.Own.Doubt == verdict.ShortWait && t.Own.Stage == awa.StageResolve
}

func isHostName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil
}
