package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/consensus"
)

// catchUpFirst runs when a sole voter starts. If its disk was rolled back, other agents have later
// changes, whose ids it would reuse, or newer voters or another history, so that the edits that it
// accepts would be set aside. So before it leads, it asks all agents on its list and the contacts.
func (r *Replica) catchUpFirst(ctx context.Context) error {
	m := r.list.Meta()
	if !consensus.DecidesAlone(r.list) {
		return nil
	}
	if err := consensus.TakeIn(r.list); err != nil {
		return fmt.Errorf("take in Raft's log: %w", err)
	}
	addrs := slices.Clone(r.cfg.Contacts)
	for _, n := range r.otherAgents() {
		addrs = append(addrs, n.Addr())
	}
	asking, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	voters, most := m.Voters, ownList(r.list)
	for _, a := range r.pingAll(asking, addrs) {
		if !r.ours(a.Cluster, a.History) || a.UID == r.uid {
			continue
		}
		if a.State > most.State && a.Digest != (awa.Digest{}) {
			most = listIn(a.Self, a.addr)
		}
		if v := a.Voters; v != nil && v.Index > voters.Index && slices.Contains(v.UIDs, a.UID) {
			voters = awa.VoterSet{Index: v.Index, UIDs: v.UIDs}
		}
	}
	if _, err := r.followHistory(ctx, r.otherLists()); err != nil || r.raft.Running() { // a switch starts Raft
		return err
	}
	if voters.Index > m.Voters.Index {
		r.log.Error("the data directory was rolled back: following the newer voters", "voters", voters.UIDs)
		return r.list.SetPlace(0, 0, voters)
	}
	if most.addr == "" {
		return nil
	}
	before := r.list.State()
	if err := consensus.Leave(r.list); err != nil { // lets pull write the list
		return fmt.Errorf("write the node list: %w", err)
	}
	// If the lists conflict, the other agent must follow, because this agent is the majority.
	if err := pull(ctx, r.cfg, most.addr); r.list.State() < most.State && !errors.Is(err, awa.ErrDiverged) {
		r.log.Warn("can't get all of another agent's newer node list", "from", most.addr, "its_state", most.State,
			"state", r.list.State(), "error", err)
	}
	if state := r.list.State(); state > before {
		r.log.Error("the data directory was rolled back: fetched the missing changes", "from", most.addr, "state", before,
			"now", state)
	}
	return nil
}
