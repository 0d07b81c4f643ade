//go:build system

package test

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

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// secretWord is in all URLs and passwords of TestSecrets, and nowhere else.
const secretWord = "q7geheim"

// TestSecrets has services that refuse each message, and some that can't be reached. Nothing that an agent or a command
// says of them has a secret of their URLs.
func TestSecrets(t *testing.T) {
	t.Parallel()
	if !ownHost(t, nil, "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
	var arguments testaid.Log // of all processes, which every user can read
	refuses := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		all, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is good
		for _, path := range all {
			b, _ := os.ReadFile(path) // of a process that may have ended
			arguments.Write(b)
		}
		// Many servers say what they refuse.
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"code":40301,"http":403,"error":"can't %s %s","errorDescription":"%[2]s"}`, r.Method, r.URL)
	}))
	refuses.Config.ReadHeaderTimeout = time.Second // a mail client waits for a greeting
	refuses.Start()
	defer refuses.Close()
	var urls []string
	services := []string{refuses.Listener.Addr().String(), testaid.FreeAddr(t)}
	for _, at := range services {
		urls = append(urls,
			"ntfy://ops:pw$"+secretWord+"@"+at+"/"+secretWord+"?disabletls=yes",
			"gotify://"+at+"/A"+secretWord+"000000?disabletls=yes",
			"generic+http://"+at+"/hooks/"+secretWord+"?key="+secretWord,
			"mattermost://"+at+"/"+secretWord+"?disabletls=yes",
			"smtp://ops:"+secretWord+"@"+at+"/?from=a@example.org&to=b@example.org")
	}
	installHandlers(t, "url=http://"+services[0]+"/"+secretWord+"\nuser=awa\npassword="+secretWord+"\n")
	var all []server
	for i := range 3 {
		settings := map[string]any{"first": true, "notify": urls, "heartbeat_url": "http://" + services[0] + "/" + secretWord,
			"on_event": handlerFolder + "/webhook", "web": "127.0.0.1:0",
			"log_level": "debug"}
		if i > 0 {
			delete(settings, "first")
			settings["join"] = all[0].Addr()
		}
		all = append(all, newServer(t, fmt.Sprint("a", i+1), settings))
		testaid.NoError(t, os.Chmod(filepath.Join(all[i].Dir, "cluster_info.json"), 0o600))
		all[i].begin()
	}
	(&cluster{t: t, agents: []*agent{all[0].agent, all[1].agent, all[2].agent}}).awaitVoters(3)
	c := &cluster{t: t, agents: []*agent{all[0].agent, all[1].agent}}
	all[2].Kill()
	leader, _ := c.awaitLeader("a3")

	says := func(parts ...string) {
		t.Helper()
		testaid.Await(t, time.Minute, func() error {
			for _, part := range parts {
				if !strings.Contains(leader.Log.String(), part) {
					return fmt.Errorf("the log of the leader has no %q", part)
				}
			}
			return nil
		})
	}
	says("webhook failed", "heartbeat_url")
	for _, at := range services {
		says("ntfy://"+at+"/…", "gotify://"+at+"/…", "generic://"+at+"/…", "mattermost://"+at+"/…", "smtp://"+at+"/…")
	}
	alone := newServer(t, "b1", map[string]any{"first": true, "heartbeat_url": "http://" + services[1] + "/" + secretWord})
	alone.begin()
	alone.Log.Wait(t, time.Minute, func(l program.LogLine) bool { return strings.Contains(l.Msg, "heartbeat_url") },
		alone.Ended)
	testaid.Await(t, time.Minute, func() error {
		if r := program.Run(t, "check_awa", "-H", leader.Addr(), "-k", "", "-vv"); !strings.Contains(r.Out,
			"cannot send notifications") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})

	texts := map[string]string{"log of b1": alone.Log.String()}
	document, err := os.ReadFile("../docs/http-api.md")
	testaid.NoError(t, err)
	for _, p := range all[:2] {
		texts["log of "+p.Name] = p.Log.String()
		for _, call := range append(regexp.MustCompile(`(?m)^GET /\S*`).FindAllString(string(document), -1), "GET /v1/notified") {
			b, err := p.get(strings.TrimPrefix(call, "GET "))
			texts[call+" of "+p.Name] = fmt.Sprint(string(b), err)
		}
		web := p.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "web port open" }, p.Ended).Addr
		for _, path := range []string{"/", "/metrics", "/sd", "/check", "/healthz"} {
			texts[path+" of "+p.Name] = must(t, "curl", "--silent", "--show-error", "http://"+web+path)
		}
	}
	p := all[0]
	command := func(args ...string) {
		r := program.RunIn(t, p.Dir, []string{"LC_ALL=C.UTF-8"}, args[0], args[1:]...)
		texts[strings.Join(args, " ")] = r.Out + r.Errors
	}
	for _, format := range []string{"nagios", "json", "table", "influx"} {
		command("check_awa", "-H", p.Addr(), "-k", "", "-vv", "-o", format)
	}
	for _, what := range []string{"changes", "events", "node list", "notify test", "notify drill a3", "doctor",
		"doctor --notify", "doctor --config cluster_info.json"} {
		args := append([]string{"awa-agent"}, strings.Fields(what)...)
		if !strings.HasPrefix(what, "doctor") && what != "notify test" {
			args = append(args, "--agent", p.Addr(), "--key-file", "")
		}
		command(args...)
	}
	for _, name := range []string{"alertmanager", "icinga2", "webhook"} {
		for _, at := range services {
			configure(t, "url=http://awa:"+secretWord+"@"+at+"/"+secretWord+"\nuser=awa\npassword="+secretWord+
				"\nca=/etc/hosts\n")
			out, code := handle(t, "root", name, told(nil, nodeEvent("db1", "offline", "critical", "offline", nil)))
			if texts[name+" to "+at] = out; code == 0 {
				t.Errorf("%s has told %s: %s", name, at, out)
			}
		}
	}
	texts["arguments"] = arguments.String()
	for what, text := range texts {
		if i := strings.Index(text, secretWord); i >= 0 {
			t.Errorf("%s has the secret: %s", what, text[max(0, i-300):min(len(text), i+100)])
		}
		if len(text) < 3 {
			t.Errorf("%s says nothing", what)
		}
		if strings.Contains(text, "unexpected argument") || strings.Contains(text, "unknown flag") {
			t.Errorf("%s: %s", what, text)
		}
	}
	t.Logf("%d outputs were searched", len(texts))
}
