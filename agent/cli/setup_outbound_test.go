package cli

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// newServerBehindNAT returns a server that has a host that nobody can look up.
func newServerBehindNAT(t *testing.T, name string) *testServer {
	b := newTestServer(t, name)
	b.setHost(unknownHost)
	return b
}

// wantRefusal asserts that a command fails with an error that contains want, and changes no file.
func (b *testServer) wantRefusal(cmd setupCommand, want string) {
	b.t.Helper()
	before := dumpFiles(b.t, b.dir+"/cluster_info.json")
	if out, err := b.run("", cmd); err == nil || !strings.Contains(err.Error(), want) || out != "" {
		b.t.Errorf("%T prints %q and fails with %v, want only an error with %q", cmd, out, err, want)
	}
	if after := dumpFiles(b.t, b.dir+"/cluster_info.json"); after != before {
		b.t.Errorf("%T has changed the configuration to\n%s", cmd, after)
	}
}

// wantListed asserts that the agent of b lists a node as outbound-only, with a host.
func (b *testServer) wantListed(name, host string) {
	b.t.Helper()
	var out strings.Builder
	args := []string{"node", "list", "--agent", b.addr, "--key-file", b.dir + "/cluster.key"}
	run(b.t.Context(), args, strings.NewReader(""), &out, &out)
	for line := range strings.Lines(out.String()) {
		cells := strings.Fields(line)
		if len(cells) == 5 && cells[1] == name && cells[2] == host && cells[4] == "(outbound-only)" {
			return
		}
	}
	b.t.Errorf("node list prints\n%s\nwant %s at %s, outbound-only", &out, name, host)
}

func TestJoin_outboundOnly(t *testing.T) {
	first, token := startCluster(t, "web1")
	nat := newServerBehindNAT(t, "nat1")
	out := nat.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, OutboundOnly: true})
	if !strings.Contains(out, "Added outbound_only and join to") {
		t.Errorf("join prints\n%s\nwant the setting added", out)
	}
	first.wantListed("nat1", unknownHost)

	t.Run("a join without the flag keeps the setting", func(t *testing.T) {
		out := nat.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}})
		if !strings.Contains(out, "This server is outbound-only") || !strings.Contains(out, "already running") {
			t.Errorf("join prints\n%s", out)
		}
	})
	t.Run("nobody joins through it", func(t *testing.T) {
		newTestServer(t, "web2").wantRefusal(&joinCmd{Host: nat.addr, Token: []string{token}},
			"nat1 is outbound-only, so nothing was changed: join through "+first.addr+" instead")
	})
	t.Run("the only ordinary agent stays one", func(t *testing.T) {
		first.wantRefusal(&joinCmd{Host: first.addr, Token: []string{token}, OutboundOnly: true}, "has no agent to report to")
	})
	t.Run("its join command names another server, also while it is stopped", func(t *testing.T) {
		for range 2 {
			want := "awa-agent join " + first.addr + " - <<< " + token + "\n"
			if got := nat.mustRun("", &initCmd{ShowJoin: true}); got != want {
				t.Errorf("init --show-join prints %q, want %q", got, want)
			}
			nat.stop()
		}
	})
	t.Run("recover and restore are refused", func(t *testing.T) {
		t.Setenv("AWA_CONFIG", nat.dir+"/cluster_info.json")
		for want, args := range map[string][]string{
			"nat1 is outbound-only and can't vote": {"recover"},
			"has outbound_only":                    {"restore", "-"},
		} {
			var out strings.Builder
			code := run(t.Context(), append(args, "--key-file", nat.dir+"/cluster.key"), strings.NewReader(""), &out, &out)
			if code == 0 || !strings.Contains(out.String(), want) {
				t.Errorf("%s exits with %d and prints %q, want an error with %q", args[0], code, &out, want)
			}
		}
	})
}

func TestJoin_memberBecomesOutboundOnly(t *testing.T) {
	first, token := startCluster(t, "web1")
	second := newTestServer(t, "web2")
	second.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}})
	second.mustRun("", &joinCmd{Host: first.addr, Token: []string{token}, OutboundOnly: true})
	first.wantListed("web2", "127.0.0.1")
}

func TestJoin_unreachableServerIsToldOfOutboundOnly(t *testing.T) {
	testaid.Slow(t)
	first, token := startCluster(t, "web1")
	b := newServerBehindNAT(t, "nat1")
	if out, err := b.run("", &joinCmd{Host: first.addr, Token: []string{token}}); !strings.Contains(out, "--outbound-only") {
		t.Errorf("join prints %q (%v), want the advice of --outbound-only", out, err)
	}
}

func TestOutboundOnly_startsNoCluster(t *testing.T) {
	b := newTestServer(t, "nat1")
	b.wantRefusal(&initCmd{OutboundOnly: true}, "the first server can't be outbound-only")
	b.editConfig("{", `{"outbound_only": true,`)
	b.wantRefusal(&initCmd{}, "the first server can't be outbound-only")

	var out strings.Builder
	args := []string{"run", "--first", "--config", b.dir + "/cluster_info.json", "--key-file", ""}
	code := run(t.Context(), args, strings.NewReader(""), &out, &out)
	if code == 0 || !strings.Contains(out.String(), "an outbound-only agent can't start a cluster") {
		t.Errorf("run --first exits with %d and prints %q, want a refusal", code, &out)
	}
}

func TestJoin_namesake(t *testing.T) {
	testaid.Slow(t)
	for _, isOutbound := range []bool{false, true} {
		t.Run(fmt.Sprint("outbound-only ", isOutbound), func(t *testing.T) {
			first, token := startCluster(t, "web1")
			join := &joinCmd{Host: first.addr, Token: []string{token}, OutboundOnly: isOutbound}
			original := newTestServer(t, "pi")
			original.mustRun("", join)
			second := newTestServer(t, "pi")
			before := dumpFiles(t, second.dir)
			_, err := second.run("", join)
			if err == nil || !strings.Contains(err.Error(), "already named pi") || dumpFiles(t, second.dir) != before {
				t.Errorf("the second join returns %v, want a refusal that changes nothing", err)
			}
			original.stop()
			join.TakeOver = true
			second.mustRun("", join)
		})
	}
}
