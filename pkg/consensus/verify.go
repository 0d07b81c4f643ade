package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
)

// examine resets the list's Raft metadata to what the log and snapshots prove. A file written by
// d12ac39 may have voters learned from a ping. examine must run before Raft starts.
func (c *Consensus) examine(snaps *snapshotStore) error {
	list := c.list
	newest, err := snaps.latest()
	if err != nil {
		return fmt.Errorf("read the directory of snapshots: %w", err)
	}
	_, last, err := list.LogBounds()
	if err != nil {
		return err
	}
	voters := voterSet(newest.ConfigurationIndex, newest.Configuration.Servers)
	if newest.Index == 0 && last == 0 { // no part in Raft
		if err := list.SetPlace(0, 0); err != nil {
			return err
		}
		if voters, err = retired(list); err != nil {
			return err
		}
	}
	held := list.Meta().Voters
	if proven, err := c.proves(held, voters); err != nil || proven {
		return err
	}
	if held.Index > voters.Index {
		c.log.Warn("the voters on disk are not in the voters' log, and were replaced", "index", held.Index, "was", held.UIDs,
			"is", voters.UIDs)
	}
	return list.ResetVoters(voters)
}

// proves reports whether v equals base or is a later configuration in the log.
func (c *Consensus) proves(v, base awa.VoterSet) (bool, error) {
	if v.Index == base.Index {
		return sameVoters(v, base), nil
	}
	l, ok, err := c.entry(v.Index)
	if err != nil || !ok {
		return false, err
	}
	return v.Index > base.Index && l.Type == raft.LogConfiguration &&
		sameVoters(v, voterSet(v.Index, raft.DecodeConfiguration(l.Data).Servers)), nil
}
