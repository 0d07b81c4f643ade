package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// newServers starts web1 to web3 with a shared key, and waits until all are healthy.
func newServers(t *testing.T) []rig.Server {
	t.Helper()
	key := program.NewKey(t)
	all := make([]rig.Server, 3)
	for i := range all {
		start := map[string]any{"first": true, "key_file": key}
		if i > 0 {
			start = map[string]any{"join": all[0].Addr(), "key_file": key}
		}
		all[i] = rig.NewServer(t, fmt.Sprintf("web%d", i+1), start)
		all[i].StartFromFile()
	}
	for _, p := range all {
		p.AwaitOutput("awa-agent doctor", "3 of 3 agents answer", "exit 0")
	}
	return all
}

// maskVarying masks the parts of text that vary between runs.
func maskVarying(text string, all ...rig.Server) string {
	for i, p := range all {
		text = strings.ReplaceAll(text, p.Dir, "/srv/"+p.Name)
		text = strings.ReplaceAll(text, p.Port(), fmt.Sprint(25483+i))
		if key, ok := p.Settings["key_file"].(string); ok {
			text = strings.ReplaceAll(text, key, "/etc/cluster.key")
		}
	}
	text = regexp.MustCompile(`[0-9.]+ [GT]B of free`).ReplaceAllString(text, "70 GB of free")
	text = regexp.MustCompile(`Only \S+ can`).ReplaceAllString(text, "Only root can")
	text = regexp.MustCompile(`.* can't send pings, .*\n`).ReplaceAllString(text, "") // depends on who runs the test
	return regexp.MustCompile(`version \d\S*`).ReplaceAllString(text, "version 0.1.0")
}

// TestDoctor_golden pins the full output for a healthy server with warnings, and for a badly broken one.
func TestDoctor_golden(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	all := newServers(t)
	p := all[1]
	// Lines are wrapped, so paths must have the same length in every run.
	rig.Write(t, filepath.Join(p.Dir, "cluster.key"), rig.FileText(t, p.Settings["key_file"].(string)))
	p.Settings["key_file"], p.Settings["data_dir"], p.Settings["on_event"] = "cluster.key", "data", "/bin/true"
	p.Configure()
	p.Reload()
	healthy := rig.AwaitText(t, func() string { return p.Read("awa-agent doctor") }, "!needs a reload", "exit 0")
	testaid.Golden(t, "testdata/doctor-healthy.golden", maskVarying(strings.TrimSuffix(healthy, "exit 0"), all...), *update)

	p.Kill()
	all[2].Kill()
	testaid.NoError(t, os.Chmod(filepath.Join(p.Dir, "cluster.key"), 0o644))
	p.Settings["wach"], p.Settings["quorum"], p.Settings["on_event"] = "5s", 2, "/no/such/program"
	delete(p.Settings, "watch")
	p.Configure()
	r := p.Run("awa-agent doctor")
	testaid.Golden(t, "testdata/doctor-broken.golden", maskVarying(r.Out+r.Errors, all...), *update)
	if r.Code != 1 {
		t.Errorf("exit code %d", r.Code)
	}
	for line := range strings.Lines(r.Out) {
		if !strings.HasPrefix(line, "    ") && len([]rune(line)) > 81 {
			t.Errorf("a line is too wide: %s", line)
		}
	}
}

// TestDoctor_notify sends test messages through programs, and prints in ASCII.
func TestDoctor_notify(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	p := rig.NewServer(t, "web1", map[string]any{"first": true, "web": "127.0.0.1:0"})
	p.StartFromFile()
	p.AwaitOutput("/metrics", `awa_node_online\{.*\} 1`) // the message has the last background check
	closed := testaid.FreeAddr(t)
	prog := filepath.Join(p.Dir, "notify")
	p.Settings["on_event"] = prog
	rig.Write(t, prog, "#!/bin/sh\n")
	testaid.NoError(t, os.Chmod(prog, 0o755))
	p.Configure()
	p.Reload()
	p.AwaitOutput("awa-agent doctor", "exit 0")
	for _, test := range []struct {
		script string
		code   int
		want   []string
	}{
		{"tr , '\\n' | grep text; echo 'to ops é'", 0, []string{"ok   " + prog + " (on_event) accepted a test",
			`     | "text":"test message from awa-agent doctor on web1"`, "     | to ops ?\n"}},
		{"echo no mail server >&2; exit 1", 1, []string{"FAIL A test message through on_event failed: " + prog, "exit status 1",
			"     | no mail server\n"}},
		{"exec sleep 3", 1, []string{"(on_event) accepted a test",
			"FAIL A test message through notify failed: ntfy://" + closed}},
	} {
		if test.script == "exec sleep 3" {
			p.Settings["notify"] = "ntfy://" + closed + "/ops?disabletls=yes"
			p.Configure()
		}
		rig.Write(t, prog, "#!/bin/sh\n"+test.script+"\n")
		testaid.NoError(t, os.Chmod(prog, 0o755))
		r := p.Run("LC_ALL=C awa-agent doctor --notify")
		flat := strings.ReplaceAll(r.Out, "\n     ", " ")
		for _, want := range test.want {
			if r.Code != test.code || !strings.Contains(r.Out, want) && !strings.Contains(flat, want) {
				t.Errorf("%s: exit code %d, want %d and %q in\n%s", test.script, r.Code, test.code, want, r.Out)
			}
		}
		if strings.ContainsFunc(r.Out, func(r rune) bool { return r > 126 }) {
			t.Errorf("without UTF-8 it prints\n%s", r.Out)
		}
	}
}

// TestDoctor_channels adds a URL to one server's file, reloads its agent, gives the URL to a second server, and removes
// it again.
func TestDoctor_channels(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	all := newServers(t)
	web2, web3 := all[1], all[2]
	addURL := func(p rig.Server) {
		p.Settings["notify"] = "generic+" + service.URL + "/secret"
		p.Configure()
		testaid.NoError(t, os.Chmod(filepath.Join(p.Dir, "cluster_info.json"), 0o600))
	}
	commands := []string{"awa-agent notify test", "awa-agent doctor"}

	addURL(web2)
	for _, command := range commands {
		web2.AwaitOutput(command, `The running agent of web2 doesn't have generic://`, `systemctl\s+reload\s+awa-agent`, "exit 1")
	}
	web2.Reload()
	for _, command := range commands {
		web2.AwaitOutput(command, `(!|WARN) No other agent is known to have generic://`, `awa-agent\s+notify\s+list`, "exit 0")
	}
	addURL(web3)
	web3.Reload()
	testaid.Await(t, time.Minute, func() error {
		if r := web2.Run("awa-agent notify test"); r.Code != 0 || strings.Contains(r.Out, "No other agent") {
			return fmt.Errorf("with the URL on two servers: exit code %d\n%s", r.Code, r.Out)
		}
		return nil
	})
	delete(web2.Settings, "notify")
	web2.Configure()
	web2.AwaitOutput("awa-agent doctor", "The running agent of web2 has 1 notification channel", "exit 1")
}

// TestDoctor_majority loses two of three voters. Doctor names the cause first, and then what it means.
func TestDoctor_majority(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	all := newServers(t)
	all[0].AwaitOutput("check_awa -o json", `"voters":\s*\[(\s*"web\d",?){3}`)
	all[1].Kill()
	all[2].Kill()
	all[0].AwaitOutput("awa-agent doctor", "(?s)"+say.AgentDown.Line("web2 and web3")+".*"+
		say.ReadOnly()+` \(NO_MAJORITY\): 2 of 3 voters.*one\s+of\s+them\s+back.*when-servers-are-lost`, "exit 1")
}

// TestDoctor_wrongValues checks that doctor finds the right agent despite a configuration error, and honors an
// environment variable.
func TestDoctor_wrongValues(t *testing.T) {
	t.Parallel()
	p := rig.NewServer(t, "web1", map[string]any{"first": true})
	p.StartFromFile()
	for value, want := range map[any]string{5: "watch in cluster_info.json must be a string", "5": `"5" is not a time`,
		"1ms": "is wrong: use 100ms to 1h"} {
		p.Settings["watch"] = value
		p.Configure()
		p.AwaitOutput("AWA_MY_NAME=db7 awa-agent doctor", want, "only programs on db7", "web1 answers on port "+p.Port(), "exit 1")
	}
}

// TestDoctor_refusedReload reloads a file with a misspelled key in notify.
func TestDoctor_refusedReload(t *testing.T) {
	t.Parallel()
	web1 := rig.NewServer(t, "web1", map[string]any{"first": true, "key_file": program.NewKey(t)})
	web1.StartFromFile()
	web1.AwaitOutput("awa-agent doctor", "1 agent answers", "exit 0")
	web1.Settings["notify"] = map[string]string{"url": "ntfy://ntfy.example/ops", "lable": "env=prod"}
	web1.Configure()
	web1.Reload()
	web1.AwaitOutput("awa-agent doctor", `unknown\s+key\s+"lable"`, `then\s+reload`, "1 fault was found")
}
