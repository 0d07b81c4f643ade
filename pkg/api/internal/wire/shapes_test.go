package wire

import (
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// TestNewStatusBody_zone has all times in UTC, wherever the agent's machine stands.
func TestNewStatusBody_zone(t *testing.T) {
	at := time.Date(2027, 3, 28, 3, 0, 10, 0, time.FixedZone("CEST", 7200))
	b, err := json.Marshal(NewStatusBody(awa.ClusterStatus{SweptAt: at, Nodes: []awa.NodeStatus{{Since: at,
		Goodbye: &awa.Goodbye{At: at}}}}))
	testaid.NoError(t, err)
	var got struct {
		SweptAt string `json:"swept_at"`
		Nodes   []struct {
			Since   string
			Goodbye struct{ At string }
		}
	}
	testaid.NoError(t, json.Unmarshal(b, &got))
	const want = "2027-03-28T01:00:10Z"
	if n := got.Nodes[0]; got.SweptAt != want || n.Since != want || n.Goodbye.At != want {
		t.Errorf("the times are %q, %q and %q, want %s", got.SweptAt, n.Since, n.Goodbye.At, want)
	}
}
