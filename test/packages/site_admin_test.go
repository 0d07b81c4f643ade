//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/test/support/testaid"
)

// This file has what the administrators of both sites do.

const (
	settingsFile = "/etc/are-we-alive/cluster_info.json"
	keyFile      = "/etc/are-we-alive/cluster.key"
	channelsFile = "/var/lib/are-we-alive/channels.json"
)

// try types commands on the server, and adds them to the transcript. It returns their output.
func (m *server) try(commands string) (string, error) {
	r := m.run("bash", "-c", asReader+commands)
	printed := r.out
	if r.code != 0 {
		printed = fmt.Sprintf("%s[exit code %d]", r.all(), r.code)
	}
	m.site.log("%s# %s\n%s", m.name, strings.TrimSpace(commands), shorten(printed))
	m.site.collect()
	if r.code != 0 {
		return r.out, fmt.Errorf("on %s, the exit code is %d", m.name, r.code)
	}
	return r.out, nil
}

// do is like try, for commands that the story can't do without.
func (m *server) do(commands string) string {
	m.t.Helper()
	out, err := m.try(commands)
	testaid.NoError(m.t, err)
	return out
}

// shorten leaves out performance data, and the middle of a long text.
func shorten(text string) string {
	const kept = 7
	lines := strings.Split(regexp.MustCompile(` \| .*`).ReplaceAllString(text, ""), "\n")
	if len(lines) > 2*kept+1 {
		lines = slices.Replace(lines, kept, len(lines)-kept, "[...]")
	}
	return strings.Join(lines, "\n")
}

// setUpCluster follows the README, with the join command that init prints.
func (s *site) setUpCluster() {
	forFirst, forOthers := setUpBlocks(s.t)
	install, _, _ := strings.Cut(forOthers, "awa-agent join")
	join := regexp.MustCompile(`awa-agent join .*`).FindString(s.agents[0].do(forFirst))
	for _, m := range s.agents[1:] {
		m.do(install + join)
	}
}

// setUpChat follows the guide to notifications.
func (s *site) setUpChat() {
	add := codeOf(s.t, "docs/notifications.md", "Set up a channel")[0]
	s.agents[0].do("echo '" + chatURL + "' | " + add)
	s.takeTestMessages(2)
}

// chatID returns the id that notify list shows for the chat.
func (m *server) chatID() string {
	found := regexp.MustCompile(`(?m)^(\w+) +ntfy:`).FindStringSubmatch(m.do("awa-agent notify list"))
	if found == nil {
		m.t.Fatal("notify list lacks the chat")
	}
	return found[1]
}

// awaitChannel waits until the server has saved a channel of the cluster, and judges who can read it.
func (m *server) awaitChannel(url string) {
	m.do(`timeout 30 sh -c 'until grep -qsF "` + url + `" ` + channelsFile + `; do sleep 1; done'`)
	var wrong error
	if got := strings.TrimSpace(m.do("stat -c '%a %U' " + channelsFile)); got != "600 _awa-agent" {
		wrong = fmt.Errorf("on %s, its mode and owner are %s", m.name, got)
	}
	m.site.judge("the file of the channels", wrong)
}

// takeTestMessages takes one message of each sender out of the inbox.
func (s *site) takeTestMessages(senders int) {
	var wrong error
	if len(s.got.chat) != senders {
		wrong = fmt.Errorf("%d servers have sent %q", senders, s.got.chat)
	}
	s.judge("test messages", wrong)
	s.got.chat = nil
}

// settings returns the agent's configuration.
func (m *server) settings() (all map[string]any) {
	text, err := os.ReadFile(m.path(settingsFile))
	testaid.NoError(m.t, err)
	testaid.NoError(m.t, json.Unmarshal(text, &all))
	return all
}

// configure sets one key of the agent's configuration, and reloads it.
func (m *server) configure(key string, value any) {
	m.site.log("%s: %s is set to %v", m.name, key, value)
	all := m.settings()
	all[key] = value
	text, err := json.Marshal(all)
	testaid.NoError(m.t, err)
	m.write(settingsFile, string(text))
	m.sh("systemctl reload awa-agent")
}

// addDatabase adds a running service that needs 20 s to start after a boot, and a local check for it.
func (m *server) addDatabase() {
	m.sh("touch /run/warm")
	m.addService("database", "ExecStartPre=sh -c '[ -e /run/warm ] || sleep 20'\nExecStart=sleep infinity")
	m.configure("checks", map[string]string{"database": "systemctl is-active database"})
}

// compareNodes returns an error unless each server and device is one node.
func (m *server) compareNodes() error {
	var nodes []struct{ Name string }
	testaid.NoError(m.t, json.Unmarshal([]byte(m.sh("awa-agent node list -o json")), &nodes))
	var want, got []string
	for name := range m.site.addresses {
		want = append(want, name)
	}
	for _, node := range nodes {
		got = append(got, strings.TrimSuffix(node.Name, "."+domain))
	}
	return compare(want, got, nil)
}
