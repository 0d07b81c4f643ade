package metrics

import (
	"math"

	"are-we-alive/pkg/sites"
)

// lines adds the lines from the agent to each site, in every scope. A path under maintenance doesn't count as broken.
func (s scrape) lines() {
	isMaintained := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Node.InMaintenance(s.now) {
			isMaintained[n.Node.Name] = true
		}
	}
	pool := sites.NewPool(s.Nodes)
	for _, path := range s.Paths {
		path.Broken = path.Broken && !isMaintained[path.From] && !isMaintained[path.To]
		pool.Add(path, false) // no metric counts the lossy paths
	}
	family := func(name, help string) gauge { return s.gauge(name, help, "from_site", "to_site") }
	rtt := family("awa_line_rtt_seconds", "Median round trip from this agent to the agents of a site.")
	loss := family("awa_line_packet_loss_ratio", "Mean packet loss from this agent to the agents of a site, 0 to 1.")
	broken := family("awa_line_broken_paths", "Broken paths from this agent to the agents of a site.")
	reachable := family("awa_line_reachable_paths", "Working paths from this agent to the agents of a site.")
	for _, line := range pool.Lines() {
		broken.set(float64(line.Broken), line.From, line.To)
		reachable.set(float64(line.Reachable), line.From, line.To)
		if line.RTT > 0 {
			rtt.set(line.RTT.Seconds(), line.From, line.To)
		}
		if line.Loss != nil {
			loss.set(math.Round(*line.Loss*100)/10_000, line.From, line.To)
		}
	}
}
