package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/api"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// TestMain lets startFakes run the test binary in place of the benchmark.
func TestMain(m *testing.M) {
	if os.Getenv(envFakes) != "" {
		main()
		return
	}
	flag.Parse()
	if testing.Short() { // only the slow tests need the programs
		os.Exit(m.Run())
	}
	os.Exit(program.Main(m))
}

// TestFakes checks that an agent opens the list of writeList and takes the fakes for a healthy cluster.
func TestFakes(t *testing.T) {
	withTLS, err := newKeys(t.TempDir())
	testaid.NoError(t, err)
	for name, k := range map[string]*keys{"without TLS": nil, "with TLS": withTLS} {
		t.Run(name, func(t *testing.T) {
			const nodes = 10
			identities, err := k.identitiesOf(nodes)
			testaid.NoError(t, err)
			f, err := startFakes(identities)
			testaid.NoError(t, err)
			defer func() { testaid.NoError(t, f.stop()) }()
			list, err := longList(nodes, f.port)
			testaid.NoError(t, err)
			dir := t.TempDir()
			testaid.NoError(t, writeList(dir, list))

			ctx, cancel := context.WithCancel(t.Context())
			c := &cluster{cancel: cancel}
			defer func() { testaid.NoError(t, c.stop()) }()
			own := list[0]
			testaid.NoError(t, c.run(ctx, daemon.Config{
				Name: own.Name, Host: own.Host, Listen: own.Addr(), DataDir: dir, KeyFile: k.file(), Watch: time.Hour,
			}))
			client, err := k.client(api.ClientConfig{})
			testaid.NoError(t, err)
			defer client.Close()
			testaid.Await(t, 20*time.Second, func() error {
				status, err := client.ClusterStatus(ctx, own.Addr(), false)
				if err != nil {
					return err
				}
				if status.Leader != nameOf(1) {
					return fmt.Errorf("the leader is %q", status.Leader)
				}
				return checkOnline(status.Nodes, nodes)
			})

			accepted, err := f.accepted()
			testaid.NoError(t, err)
			if accepted < nodes-1 {
				t.Errorf("%d connections are counted for %d nodes", accepted, nodes-1)
			}
		})
	}
}

func TestParsePluginLine(t *testing.T) {
	for name, c := range map[string]struct {
		out, text string
		online    int
	}{
		"performance data": {"AWA OK - all well | offline=0;;0 online=12;;;0;12\nmore | online=1\n", "AWA OK - all well", 12},
		"none":             {"AWA UNKNOWN - online=3\n", "AWA UNKNOWN - online=3", 0},
		"no output":        {"", "", 0},
	} {
		text, online := parsePluginLine(c.out)
		if text != c.text || online != c.online {
			t.Errorf("%s: got %q and %d, want %q and %d", name, text, online, c.text, c.online)
		}
	}
}

func TestSelectParts_scale(t *testing.T) {
	selected, err := selectParts([]string{"page", scale, "warm"})
	testaid.NoError(t, err)
	want := append(names(scaleParts()), "page")
	if got := names(selected); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
