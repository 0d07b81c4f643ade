package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
)

// Restore writes a backup's list to an empty data directory, as a new history of the same cluster with
// this agent as the sole voter. It leaves a directory that already has a list unchanged.
func Restore(dataDir string, set awa.ChangeSet) (h awa.History, err error) {
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		return h, fmt.Errorf("make the data directory: %w", err)
	}
	st, err := store.Open(filepath.Join(dataDir, "awa.db"))
	if err != nil {
		return h, err
	}
	if m := st.Meta(); m.Cluster != "" {
		err := fmt.Errorf("%s already has a node list (cluster %s, change %d), so nothing was changed: move the "+
			"directory away", dataDir, m.Cluster, st.State())
		return h, errors.Join(err, st.Close())
	}
	set.History = awa.NewHistory(set.History)
	set.Fork = awa.Position{State: set.State, Digest: set.Digest}
	err = consensus.BootstrapFrom(st, set)
	err = errors.Join(err, st.Close())
	if err != nil {
		// The directory had no list, so removing the partial result loses nothing. Leaving it could
		// mislead an agent that later joins with this directory.
		err = errors.Join(fmt.Errorf("restore into %s: %w", dataDir, err), os.Remove(filepath.Join(dataDir, "awa.db")))
	}
	return set.History, err
}
