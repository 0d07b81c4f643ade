package consensus

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goccy/go-json"
	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// Upgrade converts what the formats 1 and 2 have of Raft: snapshots in dataDir/raft, which it then removes, and keys of
// their own in the stable store. It does nothing if there is no such directory. Call it before all other functions; it is
// safe to repeat after a crash. Their awa.db has no base.
func Upgrade(list List, dataDir string) error {
	m := list.Meta()
	dir := filepath.Join(dataDir, "raft")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if m.Cluster == "" { // it was left from another list
		return os.RemoveAll(dir)
	}
	b, state, err1 := releasedBase(list, dir)
	floor, _, err2 := list.Stable("awa.floor")       // term and index, 8 bytes each
	dropping, _, err3 := list.Stable("awa.dropping") // 1 while the log is being dropped
	retired, err4 := load[awa.VoterSet](list, "awa.retired")
	recovered, err5 := load[snapshotHead](list, "awa.rebootstrap") // a recovery that was interrupted
	_, last, err6 := list.LogBounds()
	err := errors.Join(err1, err2, err3, err4, err5, err6)
	if err != nil {
		return err
	}
	wasDropping := slices.Equal(dropping, []byte{1})
	dormant := b.At.Index == 0 && last == 0 && !m.OnlyVoter()
	fetchedPastBase := m.Index == 0 && list.State() > state
	switch {
	case recovered.History == m.History:
		m.Voters = soleVoterSet(m)
		b = base{}
	case wasDropping, dormant:
		m.Voters = retired
		b = base{}
	case b.At.Index == 0, fetchedPastBase: // prepare drops the log
		b = base{}
	default:
		m.Voters, err = provenVoters(list, b)
		if err != nil {
			return err
		}
	}
	if m.Index == 0 {
		m.Index, m.Term = b.At.Index, b.At.Term
	}
	b.History = m.History
	if len(floor) == 16 {
		b.Dropped = place{binary.BigEndian.Uint64(floor), binary.BigEndian.Uint64(floor[8:])}
	}
	if err := list.SetPlace(m.Index, m.Term, m.Voters); err != nil {
		return err
	}
	if err := b.save(list); err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(dir+".old"), os.Rename(dir, dir+".old")); err != nil { // all of it or nothing
		return err
	}
	// After a power failure the directory must not be back, because Raft goes on without it.
	return errors.Join(files.SyncDir(dataDir), os.RemoveAll(dir+".old"))
}

// provenVoters returns the stored voters if the base or the log has them, and otherwise the newest ones
// there. Format 1 also has voters that the agent had only heard of.
func provenVoters(list List, b base) (awa.VoterSet, error) {
	stored := list.Meta().Voters
	servers, index := b.Servers, b.ServersIndex
	l, _, err := readEntry(list, stored.Index)
	if l.Type == raft.LogConfiguration && l.Index > index {
		servers, index = raft.DecodeConfiguration(l.Data).Servers, l.Index
	}
	isProven := stored.Index == index && stored.HasSameVoters(voterSet(index, servers))
	if err != nil || isProven {
		return stored, err
	}
	servers, index, err = newestServers(list, b)
	return voterSet(index, servers), err
}

// releasedBase returns where a release's log continues from, and the list's state there: the newest
// snapshot, or else entry 1. It returns the zero base if the list or the log does not reach that place.
func releasedBase(list List, dir string) (b base, state uint64, err error) {
	first, _, err := list.LogBounds()
	files, readErr := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	if err := errors.Join(err, readErr); err != nil {
		return base{}, 0, err
	}
	all, err := files.List()
	if len(all) == 0 {
		l, _, readErr := readEntry(list, 1)
		if l.Type == raft.LogConfiguration {
			b = base{At: place{l.Term, 1}, Servers: raft.DecodeConfiguration(l.Data).Servers, ServersIndex: 1}
		}
		return b, 0, errors.Join(err, readErr)
	}
	meta, from, err := files.Open(all[0].ID) // verifies the checksum
	if errors.Is(err, fs.ErrPermission) {
		return base{}, 0, err
	}
	if err != nil { // it is damaged
		return base{}, 0, nil
	}
	defer from.Close()
	var head snapshotHead
	decodeErr := json.NewDecoder(from).Decode(&head)
	digest, reached, err := list.DigestAt(head.State)
	sameDigest := digest == head.Digest || head.Digest == (awa.Digest{}) // format 1 has no digest
	matchesList := reached && head.History == list.Meta().History && sameDigest
	logHasGap := first > meta.Index+1
	if decodeErr != nil || !matchesList || logHasGap {
		return base{}, 0, err
	}
	return base{At: place{meta.Term, meta.Index}, Servers: meta.Configuration.Servers,
		ServersIndex: meta.ConfigurationIndex}, head.State, nil
}
