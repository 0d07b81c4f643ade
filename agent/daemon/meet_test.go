package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// writeKeyFile writes k to a new file with the given mode, and returns its path.
func writeKeyFile(t *testing.T, k trust.Key, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "a.key")
	testaid.NoError(t, os.WriteFile(path, []byte(k.FileText()), mode))
	return path
}

// If a joining agent and its cluster have different keys, both log the cause and the remedy.
func TestJoin_keysDiffer(t *testing.T) {
	t.Parallel()
	const notJoined = "not joined yet"
	key, other := trust.NewKey(), trust.NewKey()
	for name, test := range map[string]struct {
		keys         []trust.Key // of the cluster
		own          *trust.Key  // of the joining agent
		asked, joins string      // in the logs of the cluster's agent and of the joining agent
	}{
		"a wrong key": {keys: []trust.Key{key}, own: &other,
			asked: "a client does not accept the agent's certificate (key " + key.ID() + "): it has another key, or " +
				"meant another agent",
			joins: "the agent there has another key (" + key.ID() + ") than its caller (" + other.ID() + "): use the same key " +
				"file on both sides"},
		"no key": {[]trust.Key{key}, nil,
			"a client speaks plain HTTP to this TLS port: give it a key file",
			"the agent there speaks TLS only, and was called without a key: give the caller a key file"},
		"a key, and the cluster has none": {nil, &other,
			"a client speaks TLS, but the agent has no key: give the agent the cluster key",
			"it answers in plain HTTP and not in TLS: if it is an agent, give it the cluster key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := ""
			if test.own != nil {
				file = writeKeyFile(t, *test.own, 0o600)
			}
			c := awatest.New(t, 1, awatest.WithKey(test.keys...), awatest.Configure(func(i int, cfg *daemon.Config) {
				if i == 1 {
					cfg.KeyFile = file
				}
			}))
			i := c.Add()
			c.Start(i)
			c.Wait("both say what is wrong", func() error {
				if !c.Logged(i, notJoined, test.joins) {
					return errors.New("the one that joins doesn't say: " + test.joins)
				}
				if !c.Logged(0, "refused a client", "left_out", test.asked) {
					return errors.New("the one that is asked doesn't say: " + test.asked)
				}
				return nil
			})
			c.Stop(i)
			c.Leave(i)
			if n := len(c.Nodes(0)); n != 1 {
				t.Errorf("the list has %d nodes", n)
			}
		})
	}
}

// An agent with both --join and --first must not start a new cluster if its key is wrong, for example after a
// reinstall. It joins once the key file is fixed.
func TestJoin_firstWithAnotherKey(t *testing.T) {
	t.Parallel()
	key, other := trust.NewKey(), trust.NewKey()
	for name, wrong := range map[string]string{"a wrong key": writeKeyFile(t, other, 0o600), "no key": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := wrong
			c := awatest.New(t, 1, awatest.WithKey(key), awatest.Configure(func(i int, cfg *daemon.Config) {
				if i == 1 {
					cfg.KeyFile, cfg.First = file, true
				}
			}))
			i := c.Add()
			c.Start(i)
			c.Wait("it says what to do", func() error {
				if c.Logged(i, "started a new cluster") {
					t.Fatal("it began a cluster of its own")
				}
				if !c.Logged(i, "level=WARN", "not joined yet", "copy the key file from an agent", c.Addr(0)+" (tls: ") {
					return errors.New("it does not")
				}
				return nil
			})
			c.Stop(i)
			file = c.KeyFile()
			c.Start(i)
			c.WaitAll(2)
		})
	}
}

// An agent with --first waits while its only peer has a different key, even though that peer has no list. Once the
// keys match, it starts the cluster and the peer joins.
func TestJoin_firstOfAll(t *testing.T) {
	t.Parallel()
	key := trust.NewKey()
	file := writeKeyFile(t, trust.NewKey(), 0o600)
	var c *awatest.Cluster
	c = awatest.New(t, 2, awatest.Idle(), awatest.WithKey(key), awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 0 {
			cfg.Join = []string{c.Addr(1)}
		} else {
			cfg.KeyFile = file
		}
	}))
	c.Start(1)
	c.Start(0)
	c.Wait("it waits", func() error {
		if !c.Logged(0, "not joined yet", "has another key") {
			return errors.New("it does not")
		}
		return nil
	})
	if c.Logged(0, "started a new cluster") {
		t.Error("it began a cluster")
	}
	testaid.NoError(t, os.WriteFile(file, []byte(key.FileText()), 0o600))
	c.SetKeys(key) // both agents reload their key files
	c.WaitAll(2)
	if !c.Logged(0, "level=WARN", "starting a new cluster") {
		t.Error("it does not warn that it begins a cluster")
	}
}

func TestOpen_keys(t *testing.T) {
	t.Parallel()
	key := trust.NewKey()
	open := func(change func(*daemon.Config)) (*daemon.Daemon, error) {
		cfg := daemon.Config{Name: "n1", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(), First: true,
			Log: discardLog()}
		change(&cfg)
		d, err := daemon.Open(cfg)
		if err == nil {
			t.Cleanup(func() { d.Close() })
		}
		return d, err
	}
	check, readable := writeKeyFile(t, key.Check(), 0o600), writeKeyFile(t, key, 0o644)
	missing := filepath.Join(t.TempDir(), "no.key")
	for name, test := range map[string]struct {
		change func(*daemon.Config)
		want   string // the error
	}{
		"a check key": {func(c *daemon.Config) { c.KeyFile = check }, fmt.Sprintf("key file %s: check key %s can only "+
			"read: this needs the cluster key", check, key.ID())},
		"others read it": {func(c *daemon.Config) { c.KeyFile = readable }, "other users can read it (mode 0644): " +
			"run chmod 600 on it"},
		"there is none":            {func(c *daemon.Config) { c.KeyFile = missing }, "make a cluster key with awa-agent key new"},
		"others read it, insecure": {func(c *daemon.Config) { c.KeyFile, c.Insecure = readable, true }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := open(test.change)
			if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("the error is %v, want %q", err, test.want)
			}
		})
	}
	everywhere := daemon.Config{Name: "n1", Host: "n1.invalid", DataDir: t.TempDir()}
	if err := everywhere.Validate(); err == nil {
		t.Error("without a key it may listen on every address")
	}
	everywhere.KeyFile = missing
	if err := everywhere.Validate(); err != nil {
		t.Errorf("with a key: %v", err)
	}
}
