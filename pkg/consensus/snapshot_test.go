package consensus

import (
	"bytes"
	"testing"

	"are-we-alive/pkg/awa"
)

// pagedList is a list of any length.
type pagedList struct{ List }

func (pagedList) Changes(_ uint64, n int) ([]awa.Change, error) { return make([]awa.Change, n), nil }

// TestWriteWhole_pages ends with the last change of the snapshot, on whichever page that is.
func TestWriteWhole_pages(t *testing.T) {
	const state = page + 15
	var all bytes.Buffer
	err := writeWhole(&all, pagedList{}, snapshotHead{State: state})
	if lines := bytes.Count(all.Bytes(), []byte("\n")); err != nil || lines != 1+state {
		t.Errorf("a snapshot of %d changes has %d lines (%v)", state, lines, err)
	}
}
