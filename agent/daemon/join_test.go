package daemon_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

func TestJoin_OneOfSeveralIsEnough(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1)
	c.Add()
	c.Add() // these two never run
	c.Start(c.Add())
	c.WaitAll(2)
}

func TestJoin_OwnAddress(t *testing.T) {
	t.Parallel()
	var c *awatest.Cluster
	c = awatest.New(t, 1, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i > 0 {
			cfg.Join = append(cfg.Join, c.Addr(i))
		}
	}))
	i := c.Add()
	c.Start(i)
	c.WaitAll(2)
	c.Stop(i)
	c.Start(i)
	c.MustEdit(i, awatest.CreateEdit("x"))
}

// Two clusters that were started separately never merge. Here agent 1 has its own cluster, and is told to join agent
// 0. Each list gets a second node, because an agent that is alone on its list would switch clusters.
func TestJoin_TwoClusters(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var second bool // agent 1 starts its own cluster
	c := awatest.New(t, 2, awatest.Idle(), awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == 1 && second {
			cfg.First, cfg.Join = true, nil
		}
	}))
	c.Start(0)
	second = true
	c.Start(1)
	awaitJoined(t, c, 0)
	awaitJoined(t, c, 1)
	c.MustEdit(0, awatest.CreateEdit("ours"))
	theirs := awatest.CreateEdit("x") // not sent with c.Edit: c's cleanup expects those edits on the final list
	c.Wait("agent 1 takes an edit", func() error {
		_, _, err := c.Client().Edit(t.Context(), c.Addr(1), theirs, 0)
		return err
	})
	other, err := c.Ping(1)
	testaid.NoError(t, err)
	c.Stop(1)
	second = false
	c.Start(1)
	err = c.Ended(1)
	if !errors.Is(err, awa.ErrOtherCluster) || !strings.Contains(err.Error(), c.Name(0)) ||
		!strings.Contains(err.Error(), c.Addr(0)) {
		t.Errorf("the joining agent ended with %v", err)
	}
	if !c.Logged(0, "level=WARN", "another cluster", c.UID(1)) {
		t.Error("the other agent has not logged that a stranger called")
	}
	checkRefused(t, c, 0, awa.Caller{UID: other.UID, Cluster: other.Cluster, History: other.History, State: other.State},
		awa.ErrOtherCluster)

	c.Wipe(1)
	c.Return(1)
	c.Start(1)
	c.WaitAll(2)
}

func awaitJoined(t *testing.T, c *awatest.Cluster, i int) {
	t.Helper()
	c.Wait(fmt.Sprintf("agent %d is on a list", i), func() error {
		self, err := c.Ping(i)
		if err == nil && self.State == 0 {
			err = errors.New("it is not")
		}
		return err
	})
}

// checkRefused sends agent i every kind of agent-to-agent request as the caller who. Each must fail with want, and the
// list must not change.
func checkRefused(t *testing.T, c *awatest.Cluster, i int, who awa.Caller, want awa.Code) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), awatest.Patience)
	defer cancel()
	before, err := c.Ping(i)
	testaid.NoError(t, err)
	stranger, addr := c.Stranger(who), c.Addr(i)
	for name, call := range map[string]func(*api.Client) error{
		"sync": func(s *api.Client) error { _, err := s.Sync(ctx, addr, awa.Position{}, 0); return err },
		"push": func(s *api.Client) error {
			return s.Push(ctx, addr, awa.Change{ID: before.State + 1, Action: awa.Create,
				Data: `{"id":99,"name":"x","host":"h","port":"1"}`})
		},
		"edit": func(s *api.Client) error {
			_, _, err := s.Edit(ctx, addr, awatest.CreateEdit("stranger"), 1)
			return err
		},
		"raft": func(s *api.Client) error {
			conn, err := s.DialRaft(ctx, addr, before.UID)
			if err == nil {
				conn.Close()
			}
			return err
		},
	} {
		if err := call(stranger); !errors.Is(err, want) {
			t.Errorf("%s by a stranger gave %v, not %s", name, err, want)
		}
	}
	if nodes := c.Nodes(i); nodes["x"].ID != 0 || nodes["stranger"].ID != 0 {
		t.Errorf("a stranger changed the list: %v", nodes)
	}
}

func TestRegister_NodeAddedByHand(t *testing.T) {
	t.Parallel()
	c := awatest.New(t, 1)
	i := c.Add()
	e := awatest.CreateEdit(c.Name(i))
	e.Data = []byte(fmt.Sprintf(`{"name":%q,"host":"127.0.0.1","port":1,"labels":{"rack":"7"}}`, c.Name(i)))
	_, n := c.MustEdit(0, e)
	c.Start(i)
	c.WaitAll(2)
	if now := c.Nodes(0)[c.Name(i)]; now.ID != n.ID || now.Labels["rack"] != "7" || now.Addr() != c.Addr(i) {
		t.Errorf("the node became %+v", now)
	}
}

func TestOpen_ErrorsSayWhatToDo(t *testing.T) {
	t.Parallel()
	good := func() daemon.Config {
		return daemon.Config{Name: "n1", Host: "127.0.0.1", Listen: "127.0.0.1:0", DataDir: t.TempDir(), First: true,
			Log: discardLog()}
	}
	for name, test := range map[string]struct {
		change func(*daemon.Config)
		want   string
	}{
		"bad name": {func(c *daemon.Config) { c.Name = "a b" },
			"my_name: \"a b\" is not a name for a node: use 1 to 63 letters, digits, . - and _, a letter or digit first"},
		"no host": {func(c *daemon.Config) { c.Host = "" },
			`my_host: the host is empty: give a DNS name or an IP address`},
		"no data directory": {func(c *daemon.Config) { c.DataDir = "" },
			`data_dir is empty: name the directory for the node list`},
		"bad join": {func(c *daemon.Config) { c.First, c.Join = false, []string{"a:b"} },
			`join: "b" is not a port: use a number from 1 to 65535`},
		"watch":        {func(c *daemon.Config) { c.Watch = time.Millisecond }, `watch: use 100ms to 1h, not 1ms`},
		"ping timeout": {func(c *daemon.Config) { c.PingTimeout = time.Minute }, `ping_timeout: use 10ms to 10s, not 1m0s`},
		"open to all": {func(c *daemon.Config) { c.Listen = "0.0.0.0" },
			"listen: there is no key, so anyone who reaches 0.0.0.0 could change the node list: make the cluster's key " +
				"with awa-agent key new, use 127.0.0.1 for a trial (--my-host 127.0.0.1), or --insecure on a trusted network"},
		"open to all, joining": {func(c *daemon.Config) {
			c.Host, c.Listen, c.First, c.Join = "192.0.2.2", "", false, []string{"192.0.2.1"}
		},
			"listen: there is no key, so anyone who reaches 192.0.2.2 could change the node list: copy " +
				"/etc/are-we-alive/cluster.key from another server of the cluster, use 127.0.0.1 for a trial (--my-host " +
				"127.0.0.1), or --insecure on a trusted network"},
		"listen": {func(c *daemon.Config) { c.Listen = "127.0.0.1:http" },
			`listen: "http" is not a port: use a number from 1 to 65535`},

		"every address": {func(c *daemon.Config) { c.Host = "0.0.0.0" },
			`my_host: 0.0.0.0 means every address of a server: use the address that other servers reach`},
		"nobody else's": {func(c *daemon.Config) { c.Host, c.Join = "localhost", []string{"192.0.2.1", "192.0.2.2:7"} },
			"my_host: localhost is a loopback address, which the agents at 192.0.2.1, 192.0.2.2:7 can't reach: set a " +
				"DNS name or IP address"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := good()
			test.change(&cfg)
			_, err := daemon.Open(cfg)
			if !errors.Is(err, awa.ErrBadInput) || err.Error() != test.want {
				t.Errorf("the error is %v\nand not %s", err, test.want)
			}
		})
	}
	cfg := good()
	cfg.First = false
	if _, err := daemon.Open(cfg); !errors.Is(err, awa.ErrBadInput) || !strings.Contains(err.Error(), "--first") ||
		!strings.Contains(err.Error(), "--join") {
		t.Errorf("without a list, --first and --join the error is %v", err)
	}
	cfg = good()
	d, err := daemon.Open(cfg)
	testaid.NoError(t, err)
	defer d.Close()
	if _, err := daemon.Open(cfg); !errors.Is(err, awa.ErrInUse) {
		t.Errorf("a second agent on the directory gave %v", err)
	}
}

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
