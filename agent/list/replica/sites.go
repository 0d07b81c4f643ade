package replica

import (
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

// This file supplies what package consensus needs to place the votes by site.

// steadyAfterReplaces, times Timing.Replace, is how long after an outage an agent gets no vote for the sake of its site.
// A site that comes and goes would otherwise lose and regain its votes each time.
const steadyAfterReplaces = 10

// siteCount caches the sizes of the sites until the list changes.
type siteCount struct {
	mu    sync.Mutex
	at    awa.Position
	sizes consensus.SiteSizes
}

func (r *Replica) siteSizes() consensus.SiteSizes {
	c := &r.siteCount
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := r.list.Position(); at != c.at {
		c.at = at
		c.sizes = consensus.CountSites(r.list.Agents())
	}
	return c.sizes
}

// areOnRightSites reports whether no vote of these voters should move to another site.
func (r *Replica) areOnRightSites(voters []awa.Node) bool {
	sites := make([]string, len(voters))
	for i := range voters {
		sites[i] = awa.SiteOf(&voters[i])
	}
	return r.siteSizes().Misplaced(sites) == 0
}

// isBackFromOutage reports whether an agent's answer ends an outage that may have cost its site a vote. Call it before the
// sweep has its verdict. Every agent notes that, because any can become the leader.
func (r *Replica) isBackFromOutage(uid string) bool {
	seen, ok := r.seen(uid)
	return ok && !seen.Online && seen.For >= r.cfg.Timing.Replace/2 // the site's voter may have failed a little earlier
}

// isUnsteady returns consensus.Agent.IsUnsteady for a node. voters has the uids of the voters.
func (r *Replica) isUnsteady(n awa.Node, voters []string) bool {
	isVoter := func(id uint64) bool {
		peer, _ := r.list.Node(id)
		return slices.Contains(voters, peer.UID)
	}
	wasJustAway := time.Since(r.peer(n.UID).backAt) < steadyAfterReplaces*r.cfg.Timing.Replace
	return n.Ephemeral != "" || wasJustAway || slices.ContainsFunc(n.ClosedPaths(), isVoter)
}
