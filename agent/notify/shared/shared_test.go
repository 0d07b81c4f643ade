package shared

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const (
	chat  = `"ntfy://a.test/geheim"`
	pager = `{"url": "ntfy://b.test/geheim", "severity": "critical"}`
)

func targetsOf(t *testing.T, entries string) []config.Target {
	var c config.Setting
	testaid.NoError(t, c.UnmarshalText([]byte(entries)))
	return c.Targets
}

func idOf(t *testing.T, entries string) string { return targetsOf(t, entries)[0].URL.ID() }

// agent is a Keeper whose client calls the other agents of a test directly.
type agent struct {
	*Keeper
	dir     string
	cluster string
	removed *agent // its list lacks this one, and has all others
	uses    []config.Target
	other   *agent // answers all its calls
}

func newAgent(t *testing.T) *agent {
	a := &agent{dir: t.TempDir(), cluster: "c"}
	a.restart()
	return a
}

func (a *agent) restart() {
	a.uses = nil
	a.Keeper = NewKeeper(Config{DataDir: a.dir, Client: a, Log: slog.New(slog.DiscardHandler),
		Member:   func() (cluster, uid string) { return a.cluster, a.dir },
		IsListed: func(uid string) bool { return a.removed == nil || uid != a.removed.dir },
		Use:      func(targets []config.Target) { a.uses = targets },
		Settle:   func() []string { return nil }})
}

func (a *agent) ExchangeChannels(_ context.Context, _ string, set []byte) ([]byte, error) {
	return a.other.Answer(set)
}

// ping lets a see the ping answer of other.
func (a *agent) ping(t *testing.T, other *agent) {
	a.other = other
	a.catchUp(t.Context(), []awa.NodeStatus{
		{Node: awa.Node{UID: "other"}, Verdict: awa.Online, Self: &awa.Self{SharedEdits: other.Digest()}},
	})
}

// edit does what a command on the agent's server does.
func (a *agent) edit(t *testing.T, id, entries string) Answer {
	a.other = a
	before, err := Exchange(t.Context(), a, "", Set{})
	testaid.NoError(t, err)
	after, err := Exchange(t.Context(), a, "", before.Edited(id, entries))
	testaid.NoError(t, err)
	return after
}

func (a *agent) wantChannels(t *testing.T, when string, want int) {
	t.Helper()
	if len(a.uses) != want {
		t.Errorf("%s, the agent uses %v, want %d channels", when, a.uses, want)
	}
}

func TestKeeper_removalOutlastsASnapshot(t *testing.T) {
	a, b := newAgent(t), newAgent(t)
	a.edit(t, idOf(t, chat), chat)
	b.ping(t, a)
	b.restart()
	b.wantChannels(t, "after a restart", 1)
	path := filepath.Join(b.dir, FileName)
	snapshot, err := os.ReadFile(path)
	testaid.NoError(t, err)

	a.edit(t, idOf(t, chat), "")
	a.ping(t, b)
	b.wantChannels(t, "after the removal", 0)
	text, _ := os.ReadFile(path)
	if info, _ := os.Stat(path); info.Mode() != 0o600 || strings.Contains(string(text), "geheim") {
		t.Errorf("the file has the mode %v and the text %s, want 600 and no URL", info.Mode(), text)
	}
	testaid.NoError(t, os.WriteFile(path, snapshot, 0o600))
	b.restart()
	b.ping(t, a)
	a.wantChannels(t, "beside a restored agent", 0)
	b.wantChannels(t, "after it was restored", 0)
}

func TestKeeper_editsInAnyOrderEndTheSame(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	agents := []*agent{newAgent(t), newAgent(t), newAgent(t)}
	for range 60 {
		entries := []string{chat, pager}[random.IntN(2)]
		a := agents[random.IntN(len(agents))]
		switch random.IntN(3) {
		case 0:
			a.edit(t, idOf(t, entries), entries)
		case 1:
			a.edit(t, idOf(t, entries), "")
		default:
			a.ping(t, agents[random.IntN(len(agents))])
		}
	}
	for _, a := range []*agent{agents[1], agents[2], agents[1]} { // as if only the first accepted calls
		a.ping(t, agents[0])
	}
	for _, a := range agents[1:] {
		if !slices.Equal(a.set.Records, agents[0].set.Records) || a.Digest() != agents[0].Digest() {
			t.Errorf("one agent has %v, and another %v", a.set.Records, agents[0].set.Records)
		}
	}
}

func TestSet_removalWinsOverEditsThatDontKnowIt(t *testing.T) {
	id := idOf(t, chat)
	before := Set{}.Edited(id, chat)
	merged := before.Edited(id, chat).Edited(id, chat).With(before.Edited(id, "").Records...)
	if all := merged.Targets(); all != nil {
		t.Errorf("the set has %v", all)
	}
	if all := merged.Edited(id, chat).With(merged.Records...).Targets(); len(all) != 1 {
		t.Errorf("after it was added again, the set has %v", all)
	}
}

func TestSet_showsNoSecret(t *testing.T) {
	id := idOf(t, chat)
	one, other := Set{}.Edited(id, chat), Set{}.Edited(id, chat)
	if printed := fmt.Sprintf("%v %+v", one, one); strings.Contains(printed, "geheim") || strings.Contains(printed, id) {
		t.Errorf("the set is printed as %s", printed)
	}
	if one.Digest() == other.Digest() {
		t.Error("the digest can be computed from the URL")
	}
}

func TestMergeTargets_sharedFilterCounts(t *testing.T) {
	own := targetsOf(t, `["ntfy://b.test/geheim", `+chat+`]`)
	all := MergeTargets(own, Set{}.Edited(idOf(t, pager), pager).Targets())
	if len(all) != 2 || all[0].IsShared || !all[1].IsShared || !all[1].Routes[0].CriticalOnly {
		t.Errorf("the targets are %+v, want the file's chat and the cluster's pager", all)
	}
}

func TestKeeper_staysInItsCluster(t *testing.T) {
	a, b := newAgent(t), newAgent(t)
	set := a.edit(t, idOf(t, chat), chat).Set
	b.cluster = "other"
	if _, err := b.Answer(encode(set)); !errors.Is(err, awa.ErrOtherCluster) {
		t.Errorf("another cluster answers %v", err)
	}
	b.ping(t, a)
	b.wantChannels(t, "in another cluster", 0)

	a.removed = a
	a.ping(t, a)
	a.wantChannels(t, "while it is not listed", 0)
	a.removed = nil
	a.ping(t, a)
	a.wantChannels(t, "when it is listed again", 1)
	a.cluster = "other"
	b.ping(t, a)
	a.wantChannels(t, "after its move", 0)
	b.wantChannels(t, "beside an agent that has moved", 0)
}

func TestKeeper_removedServerGetsNoSecret(t *testing.T) {
	for _, knower := range []string{"the removed server", "the other server"} {
		a, old := newAgent(t), newAgent(t)
		informed := map[string]*agent{"the removed server": old, "the other server": a}[knower]
		informed.removed = old
		a.edit(t, idOf(t, chat), chat)
		old.ping(t, a)
		if old.set.Records != nil {
			t.Errorf("if only %s knows of the removal, the removed server gets %v", knower, old.set.Records)
		}
		informed.removed = nil
		old.ping(t, a)
		old.wantChannels(t, "when it is listed again", 1)
	}
}

func TestKeeper_diskFaults(t *testing.T) {
	a, b := newAgent(t), newAgent(t)
	testaid.NoError(t, os.Remove(a.dir))
	if answer := a.edit(t, idOf(t, chat), chat); answer.SaveError == "" {
		t.Error("the answer doesn't say that saving has failed")
	}
	a.wantChannels(t, "without a disk", 1)
	testaid.NoError(t, os.Mkdir(a.dir, 0o700))
	a.ping(t, b)
	a.restart()
	a.wantChannels(t, "after the repair", 1)

	testaid.NoError(t, os.WriteFile(filepath.Join(a.dir, FileName), []byte(`{"records": [`), 0o600))
	a.restart()
	a.ping(t, b)
	a.wantChannels(t, "after its file was damaged", 1)
}

func TestKeeper_refusesBadSets(t *testing.T) {
	a := newAgent(t)
	for _, body := range [][]byte{[]byte("geheim"), encode(Set{Cluster: "c"}.Edited("id", strings.Repeat("x", maxSize)))} {
		if _, err := a.Answer(body); !errors.Is(err, awa.ErrBadInput) || a.set.Records != nil {
			t.Errorf("the agent answers %v, and has %v", err, a.set.Records)
		}
	}
}
