package consensus

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/store"
)

// appendEdits appends n entries to Raft's log of a list, from index first on. Entry i creates the node n(i-1).
func appendEdits(t *testing.T, st *store.Store, first, n int) {
	t.Helper()
	var entries [][]byte
	for i := first; i < first+n; i++ {
		b, err := encodeCommand(awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":"n%d","host":"h","port":1}`,
			i-1), Key: fmt.Sprint("k", i-1)})
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, encodeLog(&raft.Log{Index: uint64(i), Term: 3, Type: raft.LogCommand, Data: b}))
	}
	if err := st.AppendLog(uint64(first), entries); err != nil {
		t.Fatal(err)
	}
}
