package consensus

import (
	"errors"

	"are-we-alive/pkg/awa"
)

// Adoption cuts this agent's list back to the prefix that it shares with another list. It drops the
// changes after State, and Raft's log and snapshots.
type Adoption struct {
	From    uint64       `json:"from"`  // state of the list before the cut
	State   uint64       `json:"state"` // last state that the two lists share
	Cluster string       `json:"cluster"`
	History awa.History  `json:"history"`
	Fork    awa.Position `json:"fork"`
	// Switch is set if the history changes. Raft then starts from scratch, so its term and the floor are reset.
	Switch bool `json:"switch"`
}

// Adopt carries out an adoption. If the list is no longer at a.From, it drops nothing and returns
// false. Raft must be stopped.
func (c *Consensus) Adopt(a Adoption) (done bool, err error) {
	if err := keep(c.list, adoptingKey, a); err != nil {
		return false, err
	}
	return c.finishAdopting()
}

// finishAdopting completes the adoption that Adopt recorded, if any.
func (c *Consensus) finishAdopting() (done bool, err error) {
	list := c.list
	a, err := load[Adoption](list, adoptingKey)
	if err != nil || a.Cluster == "" {
		return false, err
	}
	m := list.Meta()
	// Don't rebase twice: after a switch, the list may already have changes of the new history.
	if m.Cluster != a.Cluster || m.History != a.History || !a.Switch && list.State() != a.State {
		err := list.Rebase(a.From, a.State, a.Cluster, a.History, a.Fork)
		if errors.Is(err, awa.ErrConflict) { // the list has changed since Adopt
			return false, list.SetStable(adoptingKey, []byte(none))
		}
		if err != nil {
			return false, err
		}
	}
	if err := c.dropLog(a.Switch); err != nil {
		return false, err
	}
	return true, list.SetStable(adoptingKey, []byte(none))
}

// dropLog drops Raft's log and snapshots. With reset, it also clears the term, the vote and the floor.
func (c *Consensus) dropLog(reset bool) error {
	if !reset {
		if err := c.setFloor(); err != nil {
			return err
		}
		return Forget(c.list, c.cfg.Dir)
	}
	if err := Forget(c.list, c.cfg.Dir); err != nil {
		return err
	}
	for key, value := range map[string][]byte{
		"CurrentTerm": bigEndian(0), "LastVoteTerm": bigEndian(0), floorKey: make([]byte, 16), retiredKey: []byte(none),
	} {
		if err := c.list.SetStable(key, value); err != nil {
			return err
		}
	}
	return nil
}
