//go:build system

package monitoring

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

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// secretWord is in all URLs and passwords of TestSecrets, and nowhere else.
const secretWord = "q7geheim"

// TestSecrets notifies services that reject every message or are unreachable. No output of an agent or command may
// reveal a secret from their URLs.
func TestSecrets(t *testing.T) {
	if !rig.OwnHost(t, "curl", "jq") {
		return
	}
	var arguments testaid.Log // of all processes, which every user can read
	refuses := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		all, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
		for _, path := range all {
			b, _ := os.ReadFile(path) // of a process that may have ended
			arguments.Write(b)
		}
		// Many servers echo the request that they reject.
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
	var all []rig.Server
	for i := range 3 {
		settings := map[string]any{"first": true, "notify": urls, "heartbeat_url": "http://" + services[0] + "/" + secretWord,
			"on_event": handlerFolder + "/webhook", "web": "127.0.0.1:0",
			"log_level": "debug"}
		if i > 0 {
			delete(settings, "first")
			settings["join"] = all[0].Addr()
		}
		all = append(all, rig.NewServer(t, fmt.Sprint("a", i+1), settings))
		testaid.NoError(t, os.Chmod(filepath.Join(all[i].Dir, "cluster_info.json"), 0o600))
		all[i].StartFromFile()
	}
	(&rig.Cluster{T: t, Agents: []*rig.Agent{all[0].Agent, all[1].Agent, all[2].Agent}}).AwaitVoters(3)
	c := &rig.Cluster{T: t, Agents: []*rig.Agent{all[0].Agent, all[1].Agent}}
	all[2].Kill()
	leader, _ := c.AwaitLeader()

	leader.AwaitLog("webhook failed")
	leader.AwaitLog("heartbeat_url")
	for _, at := range services {
		for _, scheme := range []string{"ntfy", "gotify", "generic", "mattermost", "smtp"} {
			leader.AwaitLog(scheme + "://" + at + "/…")
		}
	}
	alone := rig.NewServer(t, "b1",
		map[string]any{"first": true, "heartbeat_url": "http://" + services[1] + "/" + secretWord})
	alone.StartFromFile()
	rig.AwaitText(t, alone.Log.String, `"msg":"[^"]*heartbeat_url`)
	leader.AwaitOutput("check_awa -vv", "cannot send notifications")

	texts := map[string]string{"log of b1": alone.Log.String()}
	document, err := os.ReadFile("../../docs/reference/http-api.md")
	testaid.NoError(t, err)
	for _, p := range all[:2] {
		texts["log of "+p.Name] = p.Log.String()
		for _, call := range append(regexp.MustCompile(`(?m)^GET /\S*`).FindAllString(string(document), -1), "GET /v1/notified") {
			b, err := p.Get(strings.TrimPrefix(call, "GET "))
			texts[call+" of "+p.Name] = fmt.Sprint(string(b), err)
		}
		for _, path := range []string{"/", "/metrics", "/sd", "/check", "/healthz"} {
			texts[path+" of "+p.Name] = rig.Must(t, "curl", "--silent", "--show-error", p.Web()+path)
		}
	}
	p := all[0]
	command := func(line string) {
		r := p.Run(line)
		texts[line] = r.Out + r.Errors
	}
	for _, format := range []string{"nagios", "json", "table", "influx"} {
		command("check_awa -vv -o " + format)
	}
	for _, what := range []string{"changes", "events", "node list", "notify test", "notify drill a3", "doctor",
		"doctor --notify", "doctor --config cluster_info.json"} {
		command("awa-agent " + what)
	}
	for _, name := range []string{"alertmanager", "icinga2", "webhook"} {
		for _, at := range services {
			configure(t, "url=http://awa:"+secretWord+"@"+at+"/"+secretWord+"\nuser=awa\npassword="+secretWord+
				"\nca=/etc/hosts\n")
			texts[name+" to "+at] = handle(t, "root", name, newMessage(nil, deaths(1, "no answer")...))
			rig.WantText(t, texts[name+" to "+at], "!^exit|exit 0$") // it fails, and says why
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
			t.Errorf("%s printed %q, want its arguments accepted", what, text)
		}
	}
	t.Logf("%d outputs were searched", len(texts))
}
