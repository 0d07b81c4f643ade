package report

import (
	"fmt"
	"time"

	"are-we-alive/pkg/words"
)

// fromBackground returns how many nodes have their status from the background checks because the check had no time for
// them, and the age of the oldest. It leaves out nodes under maintenance.
func (r Result) fromBackground() (nodes int, oldest time.Duration) {
	for i := range r.Status.Nodes {
		n := &r.Status.Nodes[i]
		if n.Background && !n.Node.InMaintenance(r.at) {
			nodes++
			oldest = max(oldest, n.Age)
		}
	}
	return nodes, oldest
}

// backgroundText says "7000 from background checks up to 8 s ago", or returns "" if all nodes were pinged.
func (r Result) backgroundText() string {
	nodes, oldest := r.fromBackground()
	if nodes == 0 {
		return ""
	}
	return fmt.Sprintf("%d from background checks up to %s ago", nodes, words.Ago(max(oldest, time.Second)))
}
