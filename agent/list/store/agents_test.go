package store_test

import (
	"fmt"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// The views of the list follow each edit, and an edit of another node doesn't rebuild that of the agents.
func TestStore_Agents(t *testing.T) {
	s := testlist.New(t, testlist.Changes(t, 1))
	const at = `"host":"h","port":1`
	for i, step := range []struct {
		action       awa.Action
		data         string
		agents       int
		unregistered bool
		rebuilds     bool
	}{
		{awa.Create, `{"name":"a",` + at + `,"tcp":[22]}`, 1, false, false},
		{awa.Create, `{"name":"b",` + at + `}`, 1, true, false},
		{awa.Create, `{"name":"c",` + at + `}`, 1, true, false},
		{awa.Delete, `{"id":4}`, 1, true, false},
		{awa.Update, fmt.Sprintf(`{"id":3,"name":"b",%s,"uid":%q}`, at, testlist.UID(2)), 2, false, true},
		{awa.Update, `{"id":3,"name":"d",` + at + `}`, 2, false, true},
		{awa.Delete, `{"id":3}`, 1, false, true},
	} {
		before := s.Agents()
		edit := awa.Edit{Action: step.action, Data: []byte(step.data)}
		outcomes, err := s.Decide([]awa.Entry{{Index: uint64(10 + i), Term: 1, Edit: edit}})
		testaid.NoError(t, err)
		testaid.NoError(t, outcomes[0].Err)
		after := s.Agents()
		rebuilt := &before[0] != &after[0]
		unregistered := s.HasUnregistered("h:1")
		if len(after) != step.agents || rebuilt != step.rebuilds || unregistered != step.unregistered {
			t.Errorf("after %s: %d agents, rebuilt %t, unregistered %t", step.data, len(after), rebuilt, unregistered)
		}
	}
}
