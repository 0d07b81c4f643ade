package cli

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// agentWithChannels is one of two agents, and has the given notification channels.
type agentWithChannels struct {
	staticAgent
	channels []awa.Channel
	other    awa.Node
}

func (n agentWithChannels) Self() awa.Self {
	self := n.staticAgent.Self()
	self.Name, self.Version = "web1", awa.Version
	self.UID, self.Instance = awa.NewUID(), awa.NewUID()
	self.Channels = n.channels
	return self
}

func (n agentWithChannels) Nodes() (awa.NodeSet, error) {
	self := n.staticAgent.Self()
	return awa.NodeSet{Cluster: self.Cluster, History: self.History, State: 2, Nodes: []awa.Node{n.other}}, nil
}

func TestNotifyTest_comparesWithTheAgent(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer service.Close()
	secretURL := "generic+" + service.URL + "/secret"
	url, err := delivery.ParseURL(secretURL)
	testaid.NoError(t, err)
	shared := awa.Channel{ID: url.ID(), Others: 1}
	script := awa.Channel{ID: delivery.ScriptID("/bin/true"), Others: 1}
	serve := func(t *testing.T, agent agentWithChannels) string {
		agent.staticAgent = staticAgent{&growingAgent{}}
		return testaid.Serve(t, server.NewServer(server.Config{Log: slog.New(slog.DiscardHandler),
			Secure: trust.PlainListener, Agent: agent}))
	}
	host, port, err := awa.ParseAddr(serve(t, agentWithChannels{}), awa.DefaultPort)
	testaid.NoError(t, err)
	web2 := awa.Node{ID: 2, Name: "web2", Host: host, Port: port, UID: awa.NewUID()}
	for name, test := range map[string]struct {
		channels []awa.Channel
		code     int
		want     string
	}{
		"the same channels": {[]awa.Channel{shared}, 0, `accepted "Test of notifications from web1"`},
		"not reloaded":      {[]awa.Channel{script}, 1, "✗ The running agent of web1 doesn't have " + url.String()},
		"one too many":      {[]awa.Channel{shared, script}, 1, "✗ The running agent of web1 has 1 notification channel"},
		"only on web1":      {[]awa.Channel{{ID: url.ID()}}, 0, "! No other agent is known to have " + url.String()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("LC_ALL", "C.UTF-8")
			addr := serve(t, agentWithChannels{channels: test.channels, other: web2})
			dir := t.TempDir()
			file := writeFile(t, dir, awa.ConfigName,
				fmt.Sprintf(`{"my_name": "web1", "key_file": "", "listen": %q, "notify": %q}`, addr, secretURL), 0o600)
			code, out, errs := runCommand(t, dir, "notify", "test", "--config", file)
			text := strings.Join(strings.Fields(out+errs), " ")
			if code != test.code || !strings.Contains(text, test.want) || strings.Contains(text, "secret") {
				t.Errorf("exit code %d with %s, want %d with %s", code, text, test.code, test.want)
			}
			if strings.Contains(text, "! ") != strings.Contains(test.want, "! ") {
				t.Errorf("it says %s, want %s", text, test.want)
			}
			if advisesReload := strings.Contains(text, "systemctl reload awa-agent"); advisesReload != (code == 1) {
				t.Errorf("exit code %d with %s", code, text)
			}
		})
	}
}
