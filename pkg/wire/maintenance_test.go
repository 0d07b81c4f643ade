package wire

import (
	"encoding/json"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNodeStatus_hasTheStartOfAMaintenance(t *testing.T) {
	since := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	node := awa.Node{ID: 1, Port: 1, Maintenance: "2026-03-01T14:00:00Z"}.WithMaintenanceSince(since)
	text, err := json.Marshal(NewNodeStatus(awa.NodeStatus{Node: node}))
	testaid.NoError(t, err)
	var received NodeStatus
	testaid.NoError(t, json.Unmarshal(text, &received))
	if got, _ := received.node().MaintenanceStart(); !got.Equal(since) {
		t.Errorf("%s has the start %v, want %v", text, got, since)
	}
}
