package cli

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// askKeyless asks the agents for the node list, as a command does that has found no key.
func askKeyless(t *testing.T, found conf.Client) error {
	t.Helper()
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	_, err := askWith(t.Context(), client, found, awa.RoleMember,
		func(ctx context.Context, c *api.Client, addr string) (awa.NodeSet, error) { return c.Nodes(ctx, addr) })
	return err
}

// If an agent requires a key and the command has found none, the error is about the key and not about addresses.
func TestAsk_withoutKey(t *testing.T) {
	keyed := serveWithKeys(t, trust.NewKey())
	want := missingKey(conf.CheckKeyFiles()).Error()
	for _, agents := range [][]string{{keyed}, {keyed, keyed}, {keyed, testaid.FreeAddr(t)}} {
		if err := askKeyless(t, conf.Client{Agents: agents}); err == nil || err.Error() != want {
			t.Errorf("%v: got %v, want %s", agents, err, want)
		}
	}
	testaid.NoError(t, askKeyless(t, conf.Client{Agents: []string{keyed, serveWithKeys(t)}}))
}

func TestMissingKey(t *testing.T) {
	dir := t.TempDir()
	files := []string{dir + "/check-1.key", dir + "/check.key"}
	if err := missingKey(files); !strings.HasPrefix(err.Error(), "this server has no key") {
		t.Errorf("without a key: %v", err)
	}
	writeFile(t, dir, "check.key", "", 0o600)
	if err := missingKey(files); !strings.HasPrefix(err.Error(), "this server has only a check key") {
		t.Errorf("with a check key: %v", err)
	}
}

func TestAsk_namesCheckJSON(t *testing.T) {
	agents := []string{testaid.FreeAddr(t)}
	for _, unconfigured := range []bool{false, true} {
		err := askKeyless(t, conf.Client{Agents: agents, Local: true, Unconfigured: unconfigured})
		if err == nil || strings.HasSuffix(err.Error(), awa.CheckConfigFile) != unconfigured {
			t.Errorf("unconfigured is %v: %v", unconfigured, err)
		}
	}
}

func TestAsk_silentAgentGetsOnePing(t *testing.T) {
	testaid.Slow(t)
	var pings atomic.Int64
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			t.Errorf("the silent agent got %s %s, want only a ping", r.Method, r.URL)
			return
		}
		pings.Add(1)
		<-r.Context().Done()
	}))
	defer silent.Close()
	defer silent.CloseClientConnections()
	k := newListKeeper(t)
	k.save("list", "[r7] n[01:40]")
	for _, line := range []string{
		importing + "list", "node maintain --label group=r7 --until-online", "node remove --label group=r7",
	} {
		k.run(line+" --agent "+silent.Listener.Addr().String(), "n40")
	}
	if got := pings.Load(); got > 3 {
		t.Errorf("three commands pinged the silent agent %d times, want once each", got)
	}
}

func TestEdit_needlessEditsShareTheList(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "[r7] n[01:40]")
	k.run(importing + "list")
	reads := func() int {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.reads
	}
	before := reads()
	k.run("node maintain --label group=r7 --off", "n40 is already up to date")
	if got := reads() - before; got > 2 {
		t.Errorf("node maintain --off read the list %d times, want once from the agent and once from the leader", got)
	}
}

// unhealthyAgent is an agent with some health codes, whose list doesn't grow.
type unhealthyAgent struct {
	*growingAgent
	health []awa.HealthCode
}

func (a unhealthyAgent) Self() awa.Self {
	return awa.Self{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, State: uint64(len(a.changes)), Health: a.health}
}

func TestReads_warnOfOldList(t *testing.T) {
	list := &growingAgent{}
	list.grow(3)
	agents := []unhealthyAgent{{growingAgent: list}, {growingAgent: list, health: []awa.HealthCode{awa.OldList}}}
	for warnings, agent := range agents {
		addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
		for _, command := range []string{"node list", "changes", "backup -"} {
			args := append(strings.Fields(command), "--agent", addr, "--key-file", "")
			code, out, errs := runCommand(t, t.TempDir(), args...)
			if code != 0 || out == "" || strings.Count(errs, "OLD_LIST") != warnings {
				t.Errorf("%s: exit code %d, want %d warnings in %q", command, code, warnings, errs)
			}
		}
	}
}
