package commands

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/shared"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// chatSecret is in the path of each URL of the chat.
const chatSecret = "geheim"

// chatURL returns the URL of a room. Only the proxy knows its host, because the cluster keeps no URL on loopback.
func chatURL(room string) string { return "generic+http://chat.test/" + chatSecret + "/" + room }

// chatCluster is a cluster whose agents and commands reach a chat through a proxy.
type chatCluster struct {
	t       *testing.T
	key     string // "" for none
	proxy   []string
	got     testaid.Log // a line for each message, with its room
	servers []chatServer
}

// chatServer is an agent whose file tells the commands where it runs.
type chatServer struct {
	*rig.Agent
	cluster *chatCluster
}

func newChatCluster(t *testing.T, key string, size int) *chatCluster {
	t.Helper()
	c := &chatCluster{t: t, key: key}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		room := strings.TrimPrefix(r.URL.Path, "/"+chatSecret+"/")
		if room == "closed" {
			w.WriteHeader(http.StatusNotFound)
		} else if body, _ := io.ReadAll(r.Body); r.Method == http.MethodPost {
			fmt.Fprintf(&c.got, "%s %q\n", room, body)
		}
	}))
	t.Cleanup(proxy.Close) // after the agents have ended
	c.proxy = []string{"HTTP_PROXY=" + proxy.URL, "NO_PROXY=", "no_proxy="}
	for range size {
		c.join()
	}
	for _, s := range c.servers {
		s.AwaitOutput("check_awa", fmt.Sprintf("^AWA OK - %d node", size))
	}
	return c
}

// join starts another agent.
func (c *chatCluster) join() chatServer {
	c.t.Helper()
	how := "--first"
	if len(c.servers) > 0 {
		how = "--join=" + c.servers[0].Addr()
	}
	a := rig.NewAgent(c.t, fmt.Sprint("a", 1+len(c.servers)), how, "--key-file", c.key, "--watch", "1s")
	a.Key = c.key
	a.Env = c.proxy
	a.Start()
	s := chatServer{a, c}
	s.writeFile()
	c.servers = append(c.servers, s)
	return s
}

// wantMessages fails the test unless a room has got so many messages that match a pattern.
func (c *chatCluster) wantMessages(room, pattern string, want int) {
	c.t.Helper()
	got := c.got.String()
	if count := len(regexp.MustCompile("(?m)^"+room+" .*"+pattern).FindAllString(got, -1)); count != want {
		c.t.Fatalf("the room %q has got %d messages with %q, want %d:\n%s", room, count, pattern, want, got)
	}
}

// writeFile replaces the server's file by one with these entries of notify.
func (s chatServer) writeFile(entries ...any) {
	s.T.Helper()
	port, err := strconv.Atoi(s.Port())
	testaid.NoError(s.T, err)
	settings := map[string]any{"my_name": s.Name, "my_host": "127.0.0.1", "my_port": port, "listen": s.Addr(),
		"data_dir": s.Data(), "key_file": s.Key}
	if entries != nil {
		settings["notify"] = entries
	}
	text, err := json.Marshal(settings)
	testaid.NoError(s.T, err)
	s.SetConfig(string(text))
}

// file returns the server's configuration.
func (s chatServer) file() string {
	return rig.FileText(s.T, filepath.Join(s.Dir, "cluster_info.json"))
}

// saved returns the cluster's channels as the server has saved them, or "".
func (s chatServer) saved() string {
	text, _ := os.ReadFile(filepath.Join(s.Data(), shared.FileName))
	return string(text)
}

// run returns the output of a command of awa-agent in one line, with its exit code. It must not show a secret.
func (s chatServer) run(args string) string {
	s.T.Helper()
	env := append([]string{"AWA_AGENT=" + s.Addr(), "AWA_KEY_FILE=" + s.Key}, s.cluster.proxy...)
	out := hereAgent{s.T, s.Dir}.run(args, env...)
	rig.WantText(s.T, out, "!"+chatSecret)
	return out
}

// want runs a command, whose output must match the patterns.
func (s chatServer) want(args string, patterns ...string) {
	s.T.Helper()
	if err := rig.Mismatch(s.run(args), patterns...); err != nil {
		s.T.Fatalf("%s on %s: %v", args, s.Name, err)
	}
}

// await repeats a command until its output matches the patterns, and returns that.
func (s chatServer) await(args string, patterns ...string) string {
	s.T.Helper()
	return rig.AwaitText(s.T, func() string { return s.run(args) }, patterns...)
}

// share runs notify add with --all, and returns the channel's id.
func (s chatServer) share(args string) (id string) {
	s.T.Helper()
	out := s.run("notify add --all " + args)
	found := regexp.MustCompile(`The cluster keeps \S+ as ([0-9a-f]{8}) for all servers.* exit 0$`).FindStringSubmatch(out)
	if found == nil {
		s.T.Fatalf("notify add --all %s on %s: %s", args, s.Name, out)
	}
	return found[1]
}

func TestNotifyAll_reachesEveryAgent(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 3)
	first, second, down := c.servers[0], c.servers[1], c.servers[2]
	down.MustTerminate()
	file := first.file()
	first.want("notify add "+chatURL("ops"), "accepted", "next reach another agent: a3\\. exit 0$")
	c.wantMessages("ops", "", 2) // a test from each running server
	rig.WantText(t, first.file(), rig.Exactly(file))
	rig.WantText(t, second.saved(), chatSecret) // at once, so that it outlives the first server

	down.Start()
	c.join()
	for i, s := range c.servers {
		s.await("notify list", `generic\S+ ok all servers exit 0$`)
		s.want("notify test", "accepted", "!from this shell", "exit 0$")
		c.wantMessages("ops", "[Tt]est", 3+i)
		info, err := os.Stat(filepath.Join(s.Data(), shared.FileName))
		testaid.NoError(t, err)
		if info.Mode() != 0o600 {
			t.Errorf("on %s, the file of the channels has the mode %v", s.Name, info.Mode())
		}
	}
	second.want("notify list -o json", `"shared": ?true`)
	second.want("notify drill a3", "accepted.*accepted", "!from this shell", "exit 0$")
	c.wantMessages("ops", "DRILL", 2)
	second.want("doctor --notify", `chat.test\S* \(notify\) accepted`, "!doesn't have", "!No other agent")

	first.Kill()
	rig.AwaitText(t, c.got.String, "ops .*"+say.Offline("a1"))
	for _, s := range c.servers {
		rig.WantText(t, s.Log.String(), "!"+chatSecret)
	}
}

func TestNotifyAll_filters(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 2)
	first, second := c.servers[0], c.servers[1]
	url := chatURL("ops")
	wantFilter := func(id, filter string) {
		t.Helper()
		for _, s := range c.servers {
			s.want("notify list", id+` generic\S+ `+regexp.QuoteMeta(filter)+" ?(ok|covers no node) all servers")
		}
	}

	id := first.share(url + " --label env=prod --severity critical")
	wantFilter(id, "(env=prod, critical)")
	second.want("notify drill a1", "no entry of notify covers a1", "exit 1$")
	second.share(url)
	first.share(id)
	wantFilter(id, "(env=prod, critical)")
	second.share(id + " --except-label env=test --after 2m")
	wantFilter(id, "(except env=test; after 2 min)")
	first.share(url + " --repeat 4h --no-resolved")
	wantFilter(id, "(every 4 h; no recoveries)")
	rig.WantText(t, second.saved(), "repeat", "!except")
	second.want("notify drill a1", "gets no message when a problem ends", "exit 0$")
	first.share(id + " --severity warning")
	wantFilter(id, "")
	rig.WantText(t, second.saved(), "!repeat", "!resolved")
	c.wantMessages("ops", "[Tt]est", 2) // only a new channel is tested, by two servers

	second.want("notify add --local "+url+" --severity critical", "repeat the command with --all", "exit 2$")
	second.want("notify add --local "+id, "repeat the command with --all", "exit 2$")
	first.want("notify remove --all "+id, "No channel is left, so no alarm is sent", "exit 0$")

	pager := chatURL("pager")
	first.writeFile(map[string]any{"url": pager, "label": []string{"env=prod"}, "severity": "critical"},
		map[string]any{"url": pager, "label": []string{"role=db"}})
	first.Signal(syscall.SIGHUP)
	const advice = `notify add ([0-9a-f]{8}) --all`
	advised := regexp.MustCompile(advice).FindStringSubmatch(first.await("notify list", advice))
	first.want(advised[0], "also have the URL in their files.*: a1\\.", "exit 0$")
	wantFilter(advised[1], "(env=prod, critical or role=db)")
}

func TestNotifyAll_refused(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 2)
	s := c.servers[0]
	id := s.share(chatURL("ops") + " --label env=prod")
	state := func() map[string]string {
		return map[string]string{"file": s.file(), "saved": s.saved(), "saved on a2": c.servers[1].saved(),
			"chat": c.got.String()}
	}
	wantRefusal := func(args, pattern string) {
		t.Helper()
		before := state()
		s.want("notify add --all "+args, pattern)
		if after := state(); !maps.Equal(before, after) {
			t.Errorf("notify add --all %s has changed\n%q\nto\n%q", args, before, after)
		}
	}
	port := rig.FreePort(t)
	for args, pattern := range map[string]string{
		"generic+http://localhost:" + port + "/" + chatSecret:                   "another service on each server.* exit 2$",
		"generic+http://127.0.0.1:" + port + "/" + chatSecret:                   "another service on each server.* exit 2$",
		"matrix://:mat_" + chatSecret + "@chat.test?rooms=ops:a&disabletls=yes": "expires within hours.*USER:PASSWORD.* exit 2$",

		chatURL("closed"):                     "404.*nothing was changed.* exit 1$",
		chatURL("new") + " " + chatURL("two"): "give one URL.* exit 2$",
		chatURL("new") + " --severity high":   "severity.* exit 2$",
		chatURL("ops") + " --after soon":      "after.* exit 2$",
		id + " --label prod":                  "label.* exit 2$",
		id + " --repeat 1x":                   "repeat.* exit 2$",
		"00000000":                            "has a URL with the id 00000000.* exit 2$",
	} {
		wantRefusal(args, pattern)
	}

	for i := 1; i < notifyconfig.MaxTargets; i++ {
		s.share(chatURL(fmt.Sprint("room", i)))
	}
	wantRefusal(chatURL("extra"), fmt.Sprintf("at most %d are allowed.* exit 1$", notifyconfig.MaxTargets))
	s.share(id + " --severity critical") // a full cluster can still change a filter
	s.want("notify remove --all "+id, "Removed.* exit 0$")
	s.share(chatURL("extra"))

	s.MustTerminate()
	wantRefusal(chatURL("new"), "isn't running.* exit 1$")
	s.want("notify add "+chatURL("new"), "isn't running.*--local exit 1$")
	s.want("notify remove "+chatURL("extra"), "isn't running.*--local exit 1$")
}

func TestNotifyAll_needsKey(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, "", 1)
	s := c.servers[0]
	file := s.file()
	s.want("notify add "+chatURL("ops")+" --all", "needs a cluster key.* exit 2$")
	rig.WantText(t, s.file()+s.saved()+c.got.String(), rig.Exactly(file))
	s.want("notify add "+chatURL("ops"), "Added .* to .*cluster_info.json.* exit 0$")
}

func TestNotifyAdd_staysInTheFile(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 1)
	s := c.servers[0]
	loopback := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(loopback.Close)
	for _, args := range []string{
		"--local " + chatURL("own"),
		"--config cluster_info.json " + chatURL("own"),
		"generic+" + loopback.URL + "/" + chatSecret,
	} {
		s.want("notify add "+args, "Added .* to .*cluster_info.json.* exit 0$")
		rig.WantText(t, s.file(), chatSecret)
		rig.WantText(t, s.saved(), "!"+chatSecret)
		s.want("notify remove "+args, "Removed .* from .*cluster_info.json.* exit 0$")
		rig.WantText(t, s.file(), "!"+chatSecret)
	}
	s.want("notify add --all --local "+chatURL("own"), "can't be used together.* exit 2$")
}

func TestNotifyRemove_takesClusterAndOwnFile(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 2)
	first, second := c.servers[0], c.servers[1]
	second.want("notify remove "+first.share(chatURL("former")), "Removed .* from the cluster's channels.* exit 0$")
	rig.WantText(t, first.saved(), "!"+chatSecret)

	url := chatURL("ops")
	first.share(url)
	first.writeFile(url)
	first.want("notify remove --local "+url, "Removed .*cluster_info.json.*The cluster keeps this channel.* exit 0$")
	rig.WantText(t, second.saved(), chatSecret)

	first.writeFile(url)
	first.want("notify remove "+url, "from the cluster's channels.*Removed .*cluster_info.json.* exit 0$", "!still have")
	rig.WantText(t, first.file()+first.saved()+second.saved(), "!"+chatSecret)
}

func TestNotifyAll_remove(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 3)
	first, withCopy, down := c.servers[0], c.servers[1], c.servers[2]
	url := chatURL("ops")
	withCopy.writeFile(url)
	withCopy.Signal(syscall.SIGHUP)
	first.await("notify list", "ok a2 ")
	id := first.share(url)
	down.MustTerminate()
	rig.WantText(t, down.saved(), chatSecret)

	first.want("notify remove --local "+id, "repeat the command with --all", "exit 2$")
	first.want("notify remove "+id+" --all", "Removed", "drop it when they next reach another agent: a3\\.",
		"files still have this channel: a2 .*awa-agent notify remove "+id+" exit 0$")
	first.want("notify remove --all "+url, "Nothing was removed", "files still have this channel: a2 ", "exit 0$")
	down.Start()
	rig.AwaitText(t, down.saved, "!"+chatSecret)
	down.await("notify list", id+` \? ok a2 `)

	withCopy.want("notify remove "+id, "Removed.*SIGHUP.* exit 0$")
	withCopy.Signal(syscall.SIGHUP)
	for _, s := range c.servers {
		s.await("notify list", "No channel was found")
		rig.WantText(t, s.saved()+s.file(), "!"+chatSecret)
	}
}

// Only the room "lost" must get a last message. It is dropped last, so the others would have theirs by then.
func TestNotify_lastCopyIsDropped(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, program.NewKey(t), 2)
	first, second := c.servers[0], c.servers[1]
	const lastWords = "gets no more alarms"
	reloadAll := func(channels int) {
		t.Helper()
		for _, s := range c.servers {
			s.Signal(syscall.SIGHUP)
		}
		count := func() string { return strconv.Itoa(strings.Count(first.run("notify list -o json"), `"id":`)) }
		rig.AwaitText(t, count, rig.Exactly(strconv.Itoa(channels)))
	}
	first.writeFile(chatURL("removed"), chatURL("elsewhere"), chatURL("shared"), chatURL("lost"))
	second.writeFile(chatURL("elsewhere"), chatURL("lost"))
	reloadAll(4)
	first.share(chatURL("shared"))
	first.want("notify remove --all "+first.share(chatURL("unshared")), "Removed.* exit 0$")
	first.want("notify remove "+chatURL("removed"), "Removed.* exit 0$")
	reloadAll(3)

	first.writeFile()
	second.writeFile(chatURL("elsewhere"))
	reloadAll(2)
	rig.AwaitText(t, c.got.String, "lost .*"+lastWords)
	for _, s := range c.servers {
		s.AwaitLog("a notification channel is gone")
	}
	first.want("notify test", "accepted", "exit 0$") // the cluster's channel has survived the new file
	c.wantMessages(`\w+`, lastWords, 1)
}

func TestNotifyAdd_flagsReplaceTheEntry(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	c := newChatCluster(t, "", 0)
	a := startHere(t, c.proxy...)
	add := func(args string) string { return a.run("notify add --local "+args, c.proxy...) }
	url := chatURL("ops")
	rig.WantText(t, add(url+" --label env=prod --after 2m"), "Added.*Reloaded.* exit 0$")
	rig.WantText(t, add(url), "already in.* exit 0$")
	list := a.run("notify list")
	rig.WantText(t, list, `\(env=prod; after 2 min\)`)
	id := regexp.MustCompile(`[0-9a-f]{8}`).FindString(list)

	before := a.config()
	rig.WantText(t, add(id+" --severity high"), "severity.* exit 2$", "!"+chatSecret)
	rig.WantText(t, a.config(), rig.Exactly(before))
	rig.WantText(t, add(id+" --severity critical --no-resolved"), "Reloaded.* exit 0$", "!"+chatSecret)
	rig.WantText(t, a.config(), `"severity": ?"critical"`, "!env=prod", "!2m", "!(?s)"+chatSecret+".*"+chatSecret)
	// The agent sends the drill, so this shows that it has the new entry.
	rig.AwaitText(t, func() string { return a.run("notify drill web1", c.proxy...) }, "gets no message when a problem ends")
}
