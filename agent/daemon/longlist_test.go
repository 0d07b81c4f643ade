//go:build !race

package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/admin/recovery"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A list that an older release let grow beyond awa.MaxNodes can still be read. Adding a node fails until enough nodes
// are removed.
func TestEdit_longList(t *testing.T) {
	testaid.Slow(t)
	set := awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{}), State: awa.MaxNodes}
	for i := range set.State {
		set.Changes = append(set.Changes, awa.Change{ID: i + 1, Action: awa.Create,
			Data: fmt.Sprintf(`{"id":%d,"name":"n%d","host":"127.0.0.2","port":"1"}`, i+1, i+1)})
	}
	set.Digest = awa.DigestOf(set.Cluster, set.Changes)
	dir := t.TempDir()
	if _, err := recovery.Restore(dir, set); err != nil {
		t.Fatal(err)
	}
	d, err := daemon.Open(daemon.Config{Name: "own", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: dir,
		Watch: time.Hour, Log: discardLog()})
	testaid.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	defer func() {
		cancel()
		if err := errors.Join(<-ended, d.Close()); err != nil {
			t.Error(err)
		}
	}()
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	awaitNodes := func(n int) {
		t.Helper()
		testaid.Await(t, time.Minute, func() error {
			list, err := client.Nodes(t.Context(), d.Addr())
			if err == nil && len(list.Nodes) != n {
				err = fmt.Errorf("it has %d nodes, and not %d", len(list.Nodes), n)
			}
			return err
		})
	}
	edit := func(action awa.Action, data string) error {
		_, _, err := client.Edit(t.Context(), d.Addr(), awa.Edit{Action: action, Data: []byte(data), Key: awa.NewUID()}, 0)
		return err
	}
	const more = `{"name":"more","host":"127.0.0.2","port":"1"}`
	awaitNodes(awa.MaxNodes + 1) // including the agent's own node, which it adds as leader
	for id := 1; id <= 2; id++ {
		if err := edit(awa.Create, more); !errors.Is(err, awa.ErrConflict) || !strings.Contains(err.Error(),
			"at most 20000 are allowed") {
			t.Errorf("a node more: %v", err)
		}
		if err := edit(awa.Delete, fmt.Sprintf(`{"id":%d}`, id)); err != nil {
			t.Errorf("a removal: %v", err)
		}
	}
	if err := edit(awa.Create, more); err != nil {
		t.Errorf("the last one that there is room for: %v", err)
	}
	awaitNodes(awa.MaxNodes)
}
