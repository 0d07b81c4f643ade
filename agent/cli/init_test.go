package cli

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/agent/admin/setup"
	"are-we-alive/pkg/awa"
)

// Init sets up a first server. A second run changes nothing.
func TestInit(t *testing.T) {
	b := newTestServer(t, "web1")
	line := "awa-agent join ADDR "
	out := b.mustRun("", &initCmd{})
	keys := readKeys(t, filepath.Join(b.dir, "cluster.key"))
	end := "\n\nOn every other server, install the package and run as root:\n" + line + setup.Token(keys) +
		"\n\ncheck_awa -o table -H ADDR -k DIR/cluster.key\n"
	if want := "Wrote the cluster key: DIR/cluster.key\nAdded first to the configuration: DIR/cluster_info.json\n" +
		"Started the service: awa-agent" + end; out != want || keys[0].Role() != awa.RoleMember {
		t.Errorf("it prints\n%s\nwant\n%s", out, want)
	}
	if info, err := os.Stat(b.dir + "/cluster_info.json"); err != nil || info.Mode() != 0o640 {
		t.Errorf("the configuration has the mode %v (%v)", info.Mode(), err)
	}
	if want, out := "Kept the cluster key: DIR/cluster.key\nKept the configuration: DIR/cluster_info.json\n"+
		"The service is already running: awa-agent"+end, b.mustRun("", &initCmd{}); out != want {
		t.Errorf("run twice, it prints\n%s\nwant\n%s", out, want)
	}
	if out := b.mustRun("", &initCmd{ShowJoin: true}); out != line+setup.Token(keys)+"\n" {
		t.Errorf("--show-join prints %s", out)
	}
}

// Without systemd, as in a container, init prints how to start the agent.
func TestInit_bare(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd, b.host = true, "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	if _, err := b.run("", &initCmd{ShowJoin: true}); err == nil || err.Error() != "web1 has no cluster key yet: set it "+
		"up with awa-agent init" {
		t.Errorf("before that, --show-join says %v", err)
	}
	_, port, _ := net.SplitHostPort(b.addr)
	out := b.mustRun("", &initCmd{MyHost: "web1.example"})
	wants := []string{"Added my_host and first to the configuration: DIR/cluster_info.json\n" +
		"systemd isn't running here, so start the agent yourself: awa-agent run --config DIR/cluster_info.json\n",
		": awa-agent init --here\n",
		"\nawa-agent join web1.example:" + port}
	for _, want := range wants {
		if !strings.Contains(strings.ReplaceAll(out, b.dir, "DIR"), want) {
			t.Errorf("it prints\n%s\nwithout\n%s", out, want)
		}
	}
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	if want := `{"first": true, "my_host": "web1.example", "listen": "` + b.addr + `"}`; err != nil || string(text) != want {
		t.Errorf("the configuration is %s, want %s (%v)", text, want, err)
	}
	b.user = true
	if _, err := b.run("", &initCmd{}); err == nil || !strings.Contains(err.Error(), ": sudo awa-agent init\n") ||
		!strings.HasSuffix(err.Error(), ": awa-agent init --here") {
		t.Errorf("a normal user gets %v", err)
	}
	if _, err := b.run("", &initCmd{Web: ":8080"}); err == nil || strings.Count(err.Error(), " --web :8080") != 2 {
		t.Errorf("with --web, a normal user gets %v", err)
	}
}

// Without systemd, join doesn't suggest init --here, which would start a separate cluster.
func TestJoin_withoutSystemd(t *testing.T) {
	web1, token := startCluster(t, "web1")
	web2 := newTestServer(t, "web2")
	web2.noSystemd = true
	out := web2.mustRun("", &joinCmd{Host: web1.addr, Token: []string{token}})
	if !strings.Contains(out, "start the agent yourself") || strings.Contains(out, "--here") {
		t.Errorf("it prints\n%s", out)
	}
}

func TestInit_nameAndLabels(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd, b.host = true, "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	given := identityFlags{MyName: "shop", Label: map[string]string{"role": `a"b`}}
	b.mustRun("", &initCmd{identityFlags: given})
	b.mustRun("", &initCmd{identityFlags: given})
	for _, other := range []identityFlags{{MyName: "db1"}, {MyName: "a b"}, {Label: map[string]string{"role": "db"}}} {
		if _, err := b.run("", &initCmd{identityFlags: other}); err == nil {
			t.Errorf("init%s succeeds, want a refusal", other.text())
		}
	}
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	if want := `"labels": {"role":"a\"b"}, "my_name": "shop"`; !strings.Contains(string(text), want) {
		t.Errorf("the configuration is %s (%v), want %s in it", text, err, want)
	}
}
