package consensus

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"

	"are-we-alive/pkg/awa"
)

// snapshotReader reads a snapshot from the list, one page of changes at a time.
type snapshotReader struct {
	list List
	head snapshotHead
	// The snapshot has the list's changes up to listEnd, and then those in more, which the list doesn't have.
	listEnd awa.Position
	more    []awa.Change

	at   awa.Position // after the last change that was read; zero before the head
	page bytes.Buffer
}

// openSnapshot returns the content of a snapshot, and its size in bytes. It has the list as far as Raft has applied it, and
// then the changes more, which must continue it.
func openSnapshot(list List, b base, more []awa.Change) (content io.Reader, size int64, err error) {
	m := list.Meta()
	digest, _, err := list.DigestAt(m.State)
	if err != nil {
		return nil, 0, err
	}
	listEnd := awa.Position{State: m.State, Digest: digest}
	head := snapshotHead{Version: 1, Cluster: m.Cluster, History: m.History, State: m.State, Digest: digest,
		Index: m.Index, Term: m.Term, VotersSince: b.voters().Mark().Since}
	for _, c := range more {
		if c.ID != head.State+1 {
			return nil, 0, fmt.Errorf("change %d does not follow change %d", c.ID, head.State)
		}
		head.State = c.ID
		head.Digest = head.Digest.Next(c)
	}
	open := func() io.Reader { return &snapshotReader{list: list, head: head, listEnd: listEnd, more: more} }
	size, err = io.Copy(io.Discard, open()) // Raft sends the size first
	return open(), size, err
}

// Read implements io.Reader.
func (r *snapshotReader) Read(p []byte) (int, error) {
	if r.page.Len() == 0 {
		if err := r.fill(); err != nil {
			return 0, err
		}
	}
	return r.page.Read(p)
}

// fill encodes the head or the next page, or nothing at the end.
func (r *snapshotReader) fill() (err error) {
	e := json.NewEncoder(&r.page) // numbers and strings can't fail
	var changes []awa.Change
	switch {
	case r.at == awa.Position{}:
		r.at.Digest = awa.FirstDigest(r.head.Cluster)
		e.Encode(r.head)
	case r.at.State < r.listEnd.State:
		changes, err = r.nextPage()
	default:
		changes, r.more = r.more, nil
	}
	for _, c := range changes {
		e.Encode(c)
	}
	return err
}

// nextPage returns the list's next changes. If the list was cut or replaced since the snapshot was opened, it withholds the
// last page, so that no receiver takes a mix of two lists.
func (r *snapshotReader) nextPage() ([]awa.Change, error) {
	changes, err := r.list.Changes(r.at.State, int(min(pageSize, r.listEnd.State-r.at.State)))
	r.at = positionAfter(r.at, changes)
	if len(changes) == 0 || (r.at.State == r.listEnd.State && r.at != r.listEnd) {
		return nil, cmp.Or(err, ErrListChanged)
	}
	return changes, nil
}

func positionAfter(at awa.Position, changes []awa.Change) awa.Position {
	for _, c := range changes {
		at = awa.Position{State: c.ID, Digest: at.Digest.Next(c)}
	}
	return at
}
