package awa_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestNode_UntilOnline(t *testing.T) {
	from := time.Date(2028, 2, 29, 23, 59, 59, 0, time.UTC)
	n := awa.Node{Maintenance: awa.MaintenanceUntilOnline(from), Reason: "new disk"}
	if got, ok := n.UntilOnline(); !ok || !got.Equal(from) || !n.InMaintenance(from.AddDate(50, 0, 0)) {
		t.Errorf("%s is since %v, %v", n.Maintenance, got, ok)
	}
	if text := n.UntilAndWhy("x"); text != "until it is back online: new disk" {
		t.Errorf("UntilAndWhy = %q, want %q", text, "until it is back online: new disk")
	}
	for _, end := range []string{"", "2028-02-29T23:59:59Z", "never"} {
		if _, ok := (awa.Node{Maintenance: end}).UntilOnline(); ok {
			t.Errorf("%q lasts until the node is back", end)
		}
	}
}
