package daemon_test

import (
	"errors"
	"os"
	"slices"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// The only agent takes a host from join, and keeps it even if its server is renamed.
func TestSetHost(t *testing.T) {
	t.Parallel()
	var dataDir string
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) {
		if dataDir == "" { // only the first start is without my_host
			cfg.HostName = cfg.Host
		}
		dataDir = cfg.DataDir
	}))
	hostName := c.Nodes(0)["n0"].Host
	if err := c.Client().SetHost(t.Context(), c.Addr(0), "127.0.0.9"); !errors.Is(err, awa.ErrBadInput) {
		t.Errorf("for a loopback address, it returns %v", err)
	}
	for range 2 {
		testaid.NoError(t, c.Client().SetHost(t.Context(), c.Addr(0), "localhost"))
	}
	if host := c.Nodes(0)["n0"].Host; host != "localhost" {
		t.Errorf("it is listed at %s", host)
	}
	for _, name := range []string{hostName, "renamed"} {
		if host := daemon.DefaultHost(dataDir, name); host != "localhost" {
			t.Errorf("with the host name %s, it starts at %s, want localhost", name, host)
		}
	}
	// The rig starts the agent at its old host, as my_host would, and checks at the end that it is listed there.
	c.Stop(0)
	c.Start(0)
}

func TestSetHost_final(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]struct {
		agents    int
		hasMyHost bool
	}{
		"my_host":        {1, true},
		"a second agent": {2, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := awatest.New(t, with.agents, awatest.Configure(func(_ int, cfg *daemon.Config) {
				if !with.hasMyHost {
					cfg.HostName = cfg.Host
				}
			}))
			before := c.Nodes(0)["n0"].Host
			if hosts, err := c.Client().Hosts(t.Context(), c.Addr(0)); !slices.Equal(hosts, []string{before}) {
				t.Errorf("it offers %q (%v)", hosts, err)
			}
			if err := c.Client().SetHost(t.Context(), c.Addr(0), "localhost"); !errors.Is(err, awa.ErrConflict) {
				t.Errorf("it returns %v", err)
			}
			if host := c.Nodes(0)["n0"].Host; host != before {
				t.Errorf("it is listed at %s", host)
			}
		})
	}
}

// A reset loses the host that join chose. The others may have no DNS for the host name.
func TestReset_keepsTheListedAddress(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const reset = 2
	hostName := ""
	c := awatest.New(t, 3, awatest.Configure(func(i int, cfg *daemon.Config) {
		if i == reset && hostName != "" {
			cfg.Host = hostName
			cfg.HostName = hostName
		}
	}))
	before := c.Nodes(0)[c.Name(reset)]
	c.Stop(reset)
	testaid.NoError(t, os.RemoveAll(c.Dir(reset)))
	hostName = "localhost"
	c.Start(reset)
	c.Wait("it has taken over its node", func() error {
		if c.Nodes(0)[c.Name(reset)].UID == before.UID {
			return errors.New("the node has the old uid")
		}
		return nil
	})
	listed := c.Nodes(0)[c.Name(reset)].Host
	if saved := daemon.DefaultHost(c.Dir(reset), hostName); listed != before.Host || saved != before.Host {
		t.Errorf("it is listed at %s and would restart at %s, want %s", listed, saved, before.Host)
	}
}

func TestNewHostName_keepsAHostThatWorks(t *testing.T) {
	t.Parallel()
	hostName := ""
	c := awatest.New(t, 2, awatest.Configure(func(_ int, cfg *daemon.Config) {
		if hostName != "" {
			cfg.Host = hostName
			cfg.HostName = hostName
			cfg.Labels = map[string]string{"restarted": "yes"}
		}
	}))
	before := c.Nodes(0)["n1"]
	c.Stop(1)
	hostName = "localhost"
	c.Start(1)
	testaid.Eventually(t, "n1 has registered", func() bool { return c.Nodes(0)["n1"].Labels["restarted"] != "" })
	if host := c.Nodes(0)["n1"].Host; host != before.Host {
		t.Errorf("it is listed at %s, want %s", host, before.Host)
	}
}
