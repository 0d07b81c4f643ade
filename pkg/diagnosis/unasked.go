package diagnosis

import "are-we-alive/pkg/awa"

// unaskedAbout returns the outbound-only servers that may be the only ones to reach a website, as branchesOf does. They
// request only the websites whose From names them.
func (v *view) unaskedAbout(n *awa.NodeStatus) []awa.Node {
	if n.Node.Kind() != awa.KindHTTP || n.Node.From() != nil || !IsSilent(n) || n.Goodbye != nil {
		return nil
	}
	return v.branches()
}

// branchesOf returns the first outbound-only server that is online, and the first one of another site. That is enough to
// know whether one label selects them all.
func branchesOf(agents []*awa.NodeStatus) (first []awa.Node) {
	for _, n := range agents {
		switch {
		case !n.Node.IsOutboundOnly() || n.Verdict != awa.Online:
		case len(first) == 0:
			first = []awa.Node{n.Node}
		case awa.SiteOf(&n.Node) != awa.SiteOf(&first[0]):
			return append(first, n.Node)
		}
	}
	return first
}

// unaskedHint is added to the advice for silent websites. Its command is not marked as one, because it is rarely the remedy.
func (f Finding) unaskedHint() string {
	if len(f.Unasked) == 0 {
		return ""
	}
	return ". Outbound-only servers such as {unasked} were not asked: if only they reach [it|them], " +
		"use awa-agent node set {first} --from {unaskedLabel}[| for each]"
}

// unaskedLabel returns the value of --from that selects Unasked, or a placeholder.
func (f Finding) unaskedLabel() string {
	site := awa.SiteOf(&f.Unasked[0])
	if needsQuotes := awa.CheckName(site) != nil; needsQuotes || len(f.Unasked) > 1 {
		return "KEY=VALUE"
	}
	return awa.SiteLabel + "=" + site
}
