package daemon

import (
	"log/slog"
	"slices"
	"testing"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// The first agent of a cluster is its voter before it is on the list. On a slow disk, sweeps run in between.
func TestOwnState_votesBeforeItIsListed(t *testing.T) {
	d, err := Open(Config{Name: "n1", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(), First: true,
		Log: slog.New(slog.DiscardHandler)})
	testaid.NoError(t, err)
	defer d.Close()
	testaid.NoError(t, consensus.Bootstrap(d.store))

	if voters := diagnosis.VotersOf(d.ownState().Status); !slices.Equal(voters.Alive, []string{"n1"}) {
		t.Errorf("the voters are %+v, want n1 alive", voters)
	}
}
