package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/agent/admin/recovery"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Open reports the size of the stored list, and Run reports that the agent has added its own node.
func TestOnListSize(t *testing.T) {
	t.Parallel()
	set := awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{}), State: 1, Changes: []awa.Change{
		{ID: 1, Action: awa.Create, Data: `{"id":1,"name":"n1","host":"127.0.0.2","port":"1"}`},
	}}
	set.Digest = awa.DigestOf(set.Cluster, set.Changes)
	dir := t.TempDir()
	_, err := recovery.Restore(dir, set)
	testaid.NoError(t, err)
	var size atomic.Int64
	d, err := daemon.Open(daemon.Config{Name: "own", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: dir,
		Watch: time.Hour, Log: discardLog(), OnListSize: func(nodes int) { size.Store(int64(nodes)) }})
	testaid.NoError(t, err)
	if got := size.Load(); got != 1 {
		t.Errorf("after Open, the reported size is %d, want 1", got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	defer func() {
		cancel()
		testaid.NoError(t, errors.Join(<-ended, d.Close()))
	}()
	testaid.Await(t, time.Minute, func() error {
		if got := size.Load(); got != 2 {
			return fmt.Errorf("the reported size is %d, want 2", got)
		}
		return nil
	})
}
