package metrics

import (
	"math"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// derivedFindings returns the findings with a derived health code that maintenance doesn't silence.
func derivedFindings(findings []diagnosis.Finding) (all []diagnosis.Finding) {
	for _, f := range findings {
		if f.Code.Has(awa.Derived) && !f.Maintained {
			all = append(all, f)
		}
	}
	return all
}

// conditionsOf returns the health code of each finding, for each node that it is about.
func conditionsOf(findings []diagnosis.Finding) (all []awa.Condition) {
	for _, f := range findings {
		for _, n := range f.Concerned() {
			all = append(all, awa.Condition{Code: f.Code, Agent: n.Name})
		}
	}
	return all
}

// blamed adds the links and paths that lose packets. Like the health codes, they are in every scope.
func (s scrape) blamed(findings []diagnosis.Finding) {
	link := s.gauge("awa_lossy_link_ratio",
		"Packet loss of a node whose own link is at fault, 0 to 1; omitted under maintenance.", "node")
	path := s.gauge("awa_lossy_path_ratio",
		"Packet loss of a lossy path in its worse direction, 0 to 1; omitted under maintenance.", "node", "peer")
	for _, f := range findings {
		switch f.Cause {
		case diagnosis.LosesPackets:
			link.set(ratio(f.Loss.Most), f.Name())
		case diagnosis.LossyPath:
			path.set(ratio(f.Loss.Most), f.Name(), f.Paths[0].A.Name)
		}
	}
}

// maxBrokenPaths limits the series of awa_broken_path. Two sites of a hundred servers have ten thousand paths between them.
const maxBrokenPaths = 500

// brokenPaths adds each broken path, and one series for all of them, which makes them one alert. They are in every scope.
func (s scrape) brokenPaths(findings []diagnosis.Finding) {
	var paths []diagnosis.Path
	for _, f := range findings {
		if f.Cause == diagnosis.BrokenPath {
			paths = append(paths, f.Paths...)
		}
	}
	if len(paths) == 0 {
		return
	}
	each := s.gauge("awa_broken_path",
		"1 for each path that has worked and no longer does; omitted under maintenance.", "node", "peer")
	for _, p := range paths[:min(len(paths), maxBrokenPaths)] {
		each.set(1, p.B.Name, p.A.Name)
	}
	nameIfCommon := func(end awa.Node) string {
		lacksEnd := func(p diagnosis.Path) bool { return p.A.Name != end.Name && p.B.Name != end.Name }
		if slices.ContainsFunc(paths, lacksEnd) {
			return ""
		}
		return end.Name
	}
	node, peer := nameIfCommon(paths[0].B), nameIfCommon(paths[0].A)
	if node == "" {
		node, peer = peer, ""
	}
	s.gauge("awa_broken_paths", "Number of broken paths, if any; node and peer are the ends that all of them share.",
		"node", "peer").set(float64(len(paths)), node, peer)
}

// lossesAndCrashes adds the packet loss and the last unexpected reboot of the nodes that have them.
func (s scrape) lossesAndCrashes(nodes []awa.NodeStatus) {
	loss := s.gauge("awa_node_packet_loss_ratio",
		"Share of the node's packets lost in the last ten minutes, 0 to 1; omitted if it is not measured.", "node")
	crash := s.gauge("awa_node_unexpected_reboot_timestamp_seconds",
		"Unix time at which the node came back from a crash or power loss; omitted after 24 hours.", "node")
	for _, n := range nodes {
		if diagnosis.HasLoss(&n) {
			loss.set(ratio(n.Loss.Percent), n.Node.Name)
		}
		if n.Crash != nil {
			crash.set(float64(n.Crash.Back), n.Node.Name)
		}
	}
}

// ratio converts a percentage, and keeps one digit after its point.
func ratio(percent float64) float64 { return math.Round(percent*10) / 1000 }
