package diagnosis

import "are-we-alive/pkg/awa"

// SiteLabel is the label whose value is a node's site.
const SiteLabel = "site"

// SiteOf returns the site of a node, or "" if it has none.
func SiteOf(n *awa.Node) string { return n.Labels[SiteLabel] }
