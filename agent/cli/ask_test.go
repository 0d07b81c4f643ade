package cli

import (
	"context"
	"strings"
	"testing"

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
