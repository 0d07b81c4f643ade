//go:build system && !only

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// webPort is the --web port of newNamedCluster's agents.
const webPort = "8484"

// newNamedCluster prepares web1, web2, web3 and db1, whose names are only in /etc/hosts and not in DNS.
// Each serves a page and sends notifications (see cluster.notifications).
func newNamedCluster(t *testing.T) *cluster {
	t.Helper()
	c := newSmallCluster(t, 4)
	c.notifyToFile(`, "web": ":` + webPort + `"`)
	c.names = newNameServer(c.net.bridge)
	for i, name := range []string{"web1", "web2", "web3", "db1"} {
		a := c.agents[i]
		a.name, a.at = name, name+".awa.test"
	}
	for _, a := range c.agents {
		a.host.writeHosts(c.agents...)
	}
	return c
}

// writeHosts writes the host's /etc/hosts, with its own name and the given agents'.
func (h *host) writeHosts(agents ...*agent) {
	h.t.Helper()
	lines := "127.0.0.1 localhost\n"
	for _, a := range agents {
		lines += a.host.addr + " " + a.at + "\n"
	}
	testaid.NoError(h.t, os.WriteFile(filepath.Join(confDir, h.ns, "hosts"), []byte(lines), 0o644))
}

// notifyToFile configures all agents to write their notifications to one file. more holds extra settings.
func (c *cluster) notifyToFile(more string) {
	c.t.Helper()
	script := filepath.Join(c.dir, "script")
	testaid.NoError(c.t, testaid.WriteProgram(script, []byte("#!/bin/sh\ncat >>"+c.dir+"/told\n"), 0o755))
	for _, a := range c.agents {
		conf := fmt.Appendf(nil, `{"on_event": %q%s}`, script, more)
		testaid.NoError(c.t, os.WriteFile(filepath.Join(a.dir, "cluster_info.json"), conf, 0o600))
	}
}

// notifications returns the notifications sent so far.
func (c *cluster) notifications() string {
	c.t.Helper()
	told, err := os.ReadFile(filepath.Join(c.dir, "told"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		c.t.Fatal(err)
	}
	return string(told)
}

// allOutputs returns all of an agent's outputs, as seen on its own host.
func (a *agent) allOutputs() string {
	a.c.t.Helper()
	var all strings.Builder
	for _, args := range [][]string{{"check_awa", "-v"}, {"check_awa", "-vv"}, {"check_awa", "-o", "table"},
		{"check_awa", "-o", "json"}, {"awa-agent", "events"}} {
		at, key := "-H", "-k"
		if args[0] == "awa-agent" {
			at, key = "--agent", "--key-file"
		}
		out, err := a.host.command(program.Path(args[0]), append(args[1:], at, a.host.addr, key, a.c.checkKey())...).Output()
		if len(out) == 0 {
			a.c.t.Fatalf("%v printed nothing (%v), want output", args, err)
		}
		fmt.Fprintf(&all, "%v:\n%s\n", args, out)
	}
	return all.String() + "/v1/status:\n" + a.status()
}

// status returns the agent's response to GET /v1/status.
func (a *agent) status() string {
	a.c.t.Helper()
	keys, err := trust.ReadFile(a.c.checkKey(), false)
	testaid.NoError(a.c.t, err)
	ring, err := trust.NewClient(keys, awa.RoleCheck)
	testaid.NoError(a.c.t, err)
	client := api.NewClient(api.ClientConfig{Dial: a.host.dial, Secure: ring.Secure})
	defer client.Close()
	status, err := client.ClusterStatus(a.c.t.Context(), a.host.addr+":"+port, false)
	testaid.NoError(a.c.t, err)
	text, err := json.Marshal(status)
	testaid.NoError(a.c.t, err)
	return string(text)
}

// page returns the agent's web page.
func (a *agent) page() string {
	a.c.t.Helper()
	client := http.Client{Transport: &http.Transport{DialContext: a.host.dial, DisableKeepAlives: true}}
	resp, err := client.Get("http://" + a.host.addr + ":" + webPort + "/?others=show")
	testaid.NoError(a.c.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		a.c.t.Fatalf("the page of %s: %s, %v", a.name, resp.Status, err)
	}
	return html.UnescapeString(string(text))
}

// redoSetAside reapplies the changes in a set-aside file, as check_awa advises, and removes the file.
// One of the changes adds node.
func (a *agent) redoSetAside(file, node string) {
	a.c.t.Helper()
	says := func(want bool) {
		a.c.t.Helper()
		command := "awa-agent changes --file " + file + " to see how to repeat them. Then run rm " + file
		testaid.Await(a.c.t, waitMost, func() error {
			for _, h := range a.c.ask(a).Health {
				if h.Code == "SET_ASIDE" && (!want || h.State != 1 || !strings.HasSuffix(h.Text, command)) {
					return fmt.Errorf("%s says %+v", a.name, h)
				} else if h.Code == "SET_ASIDE" {
					return nil
				}
			}
			if want {
				return errors.New(a.name + " says nothing of " + file)
			}
			return nil
		})
	}
	says(true)
	again := a.host.command("sh", "-ec", "awa-agent changes --file "+file+" | sh -e")
	again.Env = append(again.Env, "PATH="+filepath.Dir(program.Path("awa-agent"))+":"+os.Getenv("PATH"),
		"AWA_AGENT="+a.host.addr, "AWA_KEY_FILE="+a.key)
	if out, err := again.CombinedOutput(); err != nil {
		a.c.t.Errorf("%v: %v, want success: %s", again, err, out)
	}
	if err := errors.Join(a.c.checkListed(a.c.n(1), node), os.Remove(file)); err != nil {
		a.c.t.Error(err)
	}
	says(false)
}

// mustFail runs awa-agent on the agent's host with its key, expects it to fail, and returns its output.
func (a *agent) mustFail(args ...string) string {
	a.c.t.Helper()
	out, err := a.host.command(program.Path("awa-agent"), append(args, "--key-file", a.key)...).CombinedOutput()
	if err == nil {
		a.c.t.Errorf("awa-agent %s succeeds: %s", strings.Join(args, " "), out)
	}
	return string(out)
}

// historyOf returns the history that an agent follows.
func (c *cluster) historyOf(a *agent) string {
	c.t.Helper()
	var set struct {
		History string `json:"history"`
	}
	text, err := os.ReadFile(c.backup(a))
	if err == nil {
		err = json.Unmarshal(text, &set)
	}
	if err != nil || set.History == "" {
		c.t.Fatalf("the backup of %s: %v: %s", a.name, err, text)
	}
	return set.History
}

// startFourth starts three agents, which all become voters, and then a fourth. It returns when the three first had
// a leader. Unless before is nil, it gets the fourth agent before that starts.
func (c *cluster) startFourth(before func(*agent)) (led time.Time) {
	c.t.Helper()
	all := c.agents
	c.agents = all[:3]
	c.startAll()
	led = time.Now()
	c.awaitVoters(3, voterMost)
	c.agents = all
	if before != nil {
		before(c.n(4))
	}
	c.n(4).start("--join", c.n(1).host.addr)
	testaid.Await(c.t, waitMost, func() error { return c.checkListed(c.n(1), c.n(4).name) })
	return led
}

// One of four servers can't reach the others, although they reach it. It must report its own fault, and no agent may
// advise a recovery. Even a forced recovery can't take the cluster from three healthy voters.
func TestAdvice_ownFault(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		before, after func(db1 *agent) // run before and after it joins
		headline      string           // shown by check_awa and the page
		advice        string
		refuses       string // the error from recover
		restore       string // the error from restore; "" if it succeeds
		force         bool   // force the recovery
	}{
		"it can't resolve their names": {
			before: func(db1 *agent) { // the others still know each other's addresses, but have no lookup to pass on
				for _, a := range db1.c.agents {
					a.host.writeHosts(db1)
				}
			},
			headline: say.Unresolved.From("db1").Headline("web1-web3"),
			advice:   "fix DNS, or add their names to /etc/hosts",
			refuses:  say.Unresolved.From("db1").Headline("web1, web2 and web3"),
			restore:  "can't resolve web1, web2 and web3",
			force:    true,
		},
		"its firewall drops its calls": {
			after: func(db1 *agent) {
				db1.host.iptables("-A", "OUTPUT", "!", "-o", "lo", "-p", "tcp", "--dport", port, "-j", "DROP")
			},
			headline: say.Unreachable.From("db1").Headline("web1-web3"),
			advice:   "check the routes and outbound firewall rules of db1, then",
			refuses: "web1, web2 and web3 still ran when db1 was stopped, but it couldn't reach them: check the firewall " +
				"and the routes of db1, and start its agent. If they have died since, let it run for a minute, " +
				"stop it and try again",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newNamedCluster(t)
			db1 := c.n(4)
			led := c.startFourth(test.before)
			if test.after != nil {
				test.after(db1)
			}
			saved, history := c.backup(c.n(1)), c.historyOf(c.n(1))
			c.edit(c.n(1), "node", "add", "printer", c.n(1).host.addr, "1")
			c.edit(c.n(1), "node", "maintain", "printer", "--for", "1h")

			testaid.Await(t, knownWithin, func() error {
				got := c.ask(db1)
				if !strings.HasPrefix(got.Text, test.headline+": ") || got.State != 1 {
					return fmt.Errorf("db1 says %d, %s", got.State, got.Text)
				}
				if !strings.Contains(got.codes(), test.advice) {
					return fmt.Errorf("db1 advises %s", got.codes())
				}
				for _, n := range got.Nodes {
					if strings.HasPrefix(n.Name, "web") && n.Verdict != "unreachable" {
						return fmt.Errorf("%s is %s for db1, which it calls", n.Name, n.Verdict)
					}
				}
				return nil
			})
			testaid.Await(t, knownWithin, func() error { // the page shows the last background sweep
				if page := db1.page(); !strings.Contains(page, "<h1>"+test.headline) {
					return fmt.Errorf("the page says\n%s", page)
				}
				return nil
			})
			for _, a := range c.agents {
				all, log := a.allOutputs()+a.page(), a.log.String()
				readOnly := strings.Contains(all, "t be changed") || strings.Contains(all, "read-only")
				if readOnly || strings.Contains(all+log, "recover") || strings.Contains(all+log, "for good") {
					t.Errorf("%s says\n%s\nand logs\n%s", a.name, all, log)
				}
			}

			db1.stop()
			recover := []string{"recover", "--data-dir", db1.data()}
			said := db1.mustFail(recover...)
			if !strings.Contains(said, test.refuses) || !strings.Contains(said, "nothing was changed") {
				t.Errorf("recover says %s", said)
			}
			if test.restore != "" {
				said := db1.mustFail("restore", saved, "--data-dir", filepath.Join(t.TempDir(), "data"))
				if !strings.Contains(said, test.restore) || !strings.Contains(said, "nothing was changed") {
					t.Errorf("restore says %s", said)
				}
			}
			if test.force {
				// Voters ignore a recovery only if they had a leader for a minute before it, because clocks may differ
				// by that much.
				<-time.After(time.Until(led.Add(time.Minute + 2*time.Second)))
				out, err := db1.host.command(program.Path("awa-agent"), append(recover, "--force", "--key-file", db1.key)...).
					CombinedOutput()
				if err != nil {
					t.Fatalf("recover --force: %v: %s", err, out)
				}
				db1.log.expected = true // it logs that it drops a change
				db1.start()
				c.awaitEdit(db1, "db1-alone") // no list may drop this edit silently
				c.edit(c.n(2), "node", "add", "scanner", c.n(1).host.addr, "1")
				c.edit(c.n(2), "node", "maintain", "scanner", "--for", "1h")
				db1.stop()
			}
			db1.host.clearFirewall()
			for _, a := range c.agents {
				a.host.writeHosts(c.agents...)
			}
			db1.start()
			testaid.Await(t, waitMost, func() error {
				got := c.ask(db1)
				hasSaved := test.force && got.State == 1 && strings.Contains(got.Text, "node list were undone")
				if got.State != 0 && !hasSaved {
					return errors.New(got.Text)
				}
				return c.checkListed(db1, "printer")
			})
			for _, a := range c.agents {
				if got := c.historyOf(a); got != history {
					t.Errorf("%s has node list %s, not %s", a.name, got, history)
				}
				files, _ := filepath.Glob(filepath.Join(a.data(), "set-aside-*"))
				if test.force && a == db1 && len(files) == 1 {
					db1.redoSetAside(files[0], "db1-alone")
				} else if len(files) > 0 {
					t.Errorf("%s has set aside %v", a.name, files)
				}
			}
			// A notification can mention the forced recovery, but must not advise one.
			if sent := c.notifications(); regexp.MustCompile(`\brecover\b|for good`).MatchString(sent) {
				t.Errorf("a notification advises a recovery:\n%s", sent)
			}
		})
	}
}

// DHCP changes the address of an agent whose configuration names the old one.
func TestAdvice_moved(t *testing.T) {
	t.Parallel()
	for size := 2; size <= 3; size++ {
		t.Run(fmt.Sprint(size, " agents"), func(t *testing.T) {
			t.Parallel()
			c := newSmallCluster(t, size)
			c.startAll()
			moved := c.n(size)
			before, now := moved.host.addr, subnet+"33"
			moved.awaitNotedInterface()
			moved.host.readdress(now, c.hosts()...)
			moved.host.addr = now
			for _, a := range c.agents {
				cause := say.Of(diagnosis.Moved).CallsFrom(now, before).Line(moved.name)
				advice := "on " + moved.name + ", run awa-agent doctor to see whether the server has a new address"
				if a == moved {
					cause = fmt.Sprintf("%s is listed at %s, but its address has changed to %s", moved.name, before, now)
					advice = "set my_host to " + now + ", and restart the agent"
				}
				testaid.Await(t, knownWithin, func() error {
					got := c.ask(a)
					if got.State == 0 || !strings.Contains(got.Text, cause) || !strings.Contains(got.codes(), advice) {
						return fmt.Errorf("%s says %s, %s", a.name, got.Text, got.codes())
					}
					return nil
				})
				if all := a.allOutputs(); strings.Contains(all, "power and network") {
					t.Errorf("%s says\n%s", a.name, all)
				}
			}
		})
	}
}

// awaitNotedInterface waits until the agent has seen its listed address on an interface.
func (a *agent) awaitNotedInterface() {
	testaid.Await(a.c.t, knownWithin, func() error {
		_, err := os.Stat(filepath.Join(a.data(), "interface.json"))
		return err
	})
}
