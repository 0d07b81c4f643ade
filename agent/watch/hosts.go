package watch

import (
	"net/netip"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
)

// HostNames returns the host names in the node list. A name's value is true if its server may have a new address: a
// node without an agent is not online, an agent sends requests but doesn't answer pings, or the wrong agent answers at
// the address.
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

// awaitsLookup reports whether a node has no result because its host name has not been looked up yet. For a new TCP
// node that is assumed, because nothing else delays its first probe.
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
