//go:build system

package events

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// eventsOf returns an agent's events for a node, as "event: why".
func eventsOf(a *rig.Agent, node string) (lines []string) {
	a.T.Helper()
	r := program.Run(a.T, "awa-agent", "events", "--agent", a.Addr(), "--key-file", "", "--node", node, "-o", "json")
	if r.Code != 0 && !strings.Contains(r.Errors, "the list has no node "+node) { // one that was removed has no events yet
		a.T.Fatalf("awa-agent events = %+v, want exit code 0", r)
	}
	for line := range strings.Lines(r.Out) {
		var e struct{ Event, Why string }
		testaid.NoError(a.T, json.Unmarshal([]byte(line), &e))
		if e.Event == "raised" || e.Event == "cleared" {
			continue // for example, the list was briefly behind
		}
		text := strings.TrimSuffix(e.Event+": "+e.Why, ": ")
		if e.Event == "maintenance" {
			text = e.Event
		}
		lines = append(lines, text)
	}
	return lines
}

// notices records the runs of the agents' handler, one file per run.
type notices struct {
	t       *testing.T
	dir     string
	program string
	seen    int
}

// newNotices creates a handler that saves its input.
func newNotices(t *testing.T) *notices {
	t.Helper()
	n := &notices{t: t, dir: t.TempDir(), program: filepath.Join(t.TempDir(), "handler")}
	// The input is empty if the agent is killed right after starting the handler. That doesn't count as a notification.
	n.write(`cd "` + n.dir + `" && cat >new.$$ && [ -s new.$$ ] && mv new.$$ "$(date +%s%N).$$"`)
	return n
}

// write replaces the handler with a new file, as a package upgrade does.
func (n *notices) write(text string) {
	n.t.Helper()
	if err := errors.Join(testaid.WriteProgram(n.program+".new", []byte("#!/bin/sh\n"+text+"\n"), 0o755),
		os.Rename(n.program+".new", n.program)); err != nil {
		n.t.Fatal(err)
	}
}

// all returns the messages of all runs, in order.
func (n *notices) all() (messages []notify.Message) {
	n.t.Helper()
	files, err := filepath.Glob(n.dir + "/[0-9]*")
	testaid.NoError(n.t, err)
	slices.Sort(files)
	for _, file := range files {
		var m notify.Message
		testaid.NoError(n.t, json.Unmarshal([]byte(rig.FileText(n.t, file)), &m))
		messages = append(messages, m)
	}
	return messages
}

// awaitDead waits until the notifications show exactly these nodes as dead.
func (n *notices) awaitDead(names ...string) {
	n.t.Helper()
	slices.Sort(names)
	rig.AwaitText(n.t, func() string {
		dead, _ := n.deadNodes()
		slices.Sort(dead)
		return fmt.Sprint(dead)
	}, rig.Exactly(fmt.Sprint(names)))
}

// deadNodes returns the nodes that the notifications show as dead, and the number of duplicate notifications.
func (n *notices) deadNodes() (dead []string, twice int) {
	n.t.Helper()
	for _, m := range n.all() {
		for _, e := range m.Events {
			i := slices.Index(dead, e.Node)
			switch over := e.Severity == awa.SeverityOK; {
			case e.Code != "":
			case over == (i < 0):
				twice++
			case over:
				dead = slices.Delete(dead, i, i+1)
			default:
				dead = append(dead, e.Node)
			}
		}
	}
	return dead, twice
}

// await waits for exactly these new runs. Each is given as its text up to the cause or duration, plus its event
// kinds: "a1 is back [restarted]".
func (n *notices) await(texts ...string) {
	n.t.Helper()
	rig.AwaitText(n.t, func() string {
		var all []string
		for _, m := range n.all()[n.seen:] {
			text, _, _ := strings.Cut(m.Text, ":")
			text, _, _ = strings.Cut(text, " after ")
			var kinds []awa.EventKind
			for _, e := range m.Events {
				kinds = append(kinds, e.Kind)
			}
			all = append(all, fmt.Sprint(text, " ", slices.Compact(kinds)))
		}
		return fmt.Sprintf("%q", all)
	}, rig.Exactly(fmt.Sprintf("%q", texts)))
	n.seen += len(texts)
}

// witnesses are all of a cluster's agents except one, with the events that each has recorded for that one so far.
type witnesses struct {
	t      *testing.T
	victim *rig.Agent
	all    []*rig.Agent
	before map[*rig.Agent]int
}

func newWitnesses(c *rig.Cluster, victim *rig.Agent) *witnesses {
	c.T.Helper()
	w := &witnesses{t: c.T, victim: victim, before: map[*rig.Agent]int{}}
	for _, a := range c.Agents {
		if a != victim {
			w.all = append(w.all, a)
			w.before[a] = len(eventsOf(a, victim.Name))
		}
	}
	return w
}

// want waits until each witness has recorded exactly these new events.
func (w *witnesses) want(lines ...string) {
	w.t.Helper()
	w.wantAllowing("", lines...)
}

// wantAllowing is like want, but also allows an event that starts with words.
func (w *witnesses) wantAllowing(words string, lines ...string) {
	w.t.Helper()
	allowed := func(line string) bool { return words != "" && strings.HasPrefix(line, words) }
	said := map[*rig.Agent]int{}
	testaid.Await(w.t, 30*time.Second, func() error {
		for _, a := range w.all {
			all := slices.Clone(eventsOf(a, w.victim.Name)[w.before[a]:])
			said[a] = len(all)
			for i := range all { // a ping may have been in flight when it was killed
				all[i] = strings.Replace(all[i], "reply: connection reset by peer",
					"the host answers, its agent is not running (connection refused)", 1)
			}
			if all = slices.DeleteFunc(all, allowed); !slices.Equal(all, lines) {
				return fmt.Errorf("%s says of %s\n%s\nwant\n%s", a.Name, w.victim.Name, strings.Join(all, "\n"),
					strings.Join(lines, "\n"))
			}
		}
		return nil
	})
	for _, a := range w.all {
		w.before[a] += said[a]
	}
}

// TestEvents disrupts real agents in various ways. Every other agent must record exactly one event
// per disruption, with the expected wording, and each is notified once.
func TestEvents(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	c := rig.NewCluster(t, 3, "--on-event", told.program)
	c.AwaitVoters(3)
	_, others := c.AwaitLeader()
	victim := others[1]
	w := newWitnesses(c, victim)
	const refused = "offline: the host answers, its agent is not running (connection refused), 1 other does not see it either"

	victim.Kill()
	w.want(refused)
	told.await(say.Offline(victim.Name) + " [offline]")
	victim.Start()
	w.want("restarted: its agent ended without a clean stop")
	told.await(say.Back(victim.Name) + " [restarted]")

	victim.Signal(syscall.SIGTERM)
	victim.Wait(20 * time.Second)
	w.want("stopped: by a signal", "offline: its agent was stopped (by a signal), 1 other does not see it either")
	told.await(say.Offline(victim.Name) + " [offline]")
	others[0].WantOutput("check_awa --stopped-state ok", say.Offline(victim.Name)+": agent was stopped", "exit 0")
	others[0].WantOutput("check_awa", say.Offline(victim.Name)+": agent was stopped", "exit 2")
	victim.Start()
	w.want("restarted: its agent was restarted")
	told.await(say.Back(victim.Name) + " [restarted]")

	victim = others[0] // so that none is flapping
	w = newWitnesses(c, victim)
	victim.Signal(syscall.SIGSTOP)
	w.want("offline: reply: no answer within 1s, 1 other does not see it either")
	told.await(say.Offline(victim.Name) + " [offline]")
	victim.Signal(syscall.SIGCONT)
	w.wantAllowing("unreachable: ", "online") // it may answer one of them before the other
	told.await(say.Back(victim.Name) + " [online]")

	w.all[0].MustRun("node maintain --for 1h " + victim.Name)
	w.want("maintenance")
	victim.Kill()
	w.want(refused)
	victim.Start()
	w.want("restarted: its agent ended without a clean stop")
	w.all[0].MustRun("node maintain --off " + victim.Name)
	w.want("maintenance_ended")
	told.await() // no notification was sent

	other := c.Add("a4")
	c.Agents[0].MustRun("node remove a4")
	other.Kill()
	// A sweep may see the node before its join event is written.
	rig.AwaitText(t, func() string { return strings.Join(eventsOf(w.all[0], "a4"), ", ") },
		fmt.Sprintf("^(%s, online|online, %[1]s), removed$", "joined: at "+other.Addr()))
}

// If 40 nodes die at once, the handler runs once. Sweeps continue whatever the handler does.
func TestEvents_massDeath(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	c := rig.NewCluster(t, 1, "--on-event", told.program)
	a := c.Agents[0]
	var nodes []*http.Server
	for i := range 45 {
		nodes = append(nodes, addFake(a, fmt.Sprint("c", i)))
	}
	c.Await("46 nodes online", func(st rig.Status) bool { return strings.Count(fmt.Sprint(st.Nodes), "online") == 46 })
	told.await()
	for _, node := range nodes[:40] {
		node.Close()
	}
	told.await(say.Offline("c0-c39") + " [offline]")
	told.await()

	// The last script waits for its own node, because it may first get the message that the previous script failed on.
	const floods, fails, vanishes = "yes", "exit 1", `grep -q c42 || exit 0; rm -f "$0"; sleep 2`
	for i, script := range []string{floods, fails, vanishes} {
		told.write(script)
		nodes[40+i].Close()
		rig.AwaitText(t, a.Log.String, fmt.Sprint(`running the on_event script.*"text":"[^"]*c`, 40+i))
		sweeps := map[string]bool{}
		c.Await("15 further sweeps", func(st rig.Status) bool {
			sweeps[st.SweptAt] = true
			return len(sweeps) == 15
		})
		a.Signal(syscall.SIGHUP) // this doesn't end the run in progress
	}
}

// addFake adds a node whose server answers pings like an agent and does nothing else.
func addFake(a *rig.Agent, name string) *http.Server {
	a.T.Helper()
	port := rig.FreePort(a.T) // no other test's agent answers here after it closes
	ln, err := net.Listen("tcp", "127.0.0.1:"+port)
	testaid.NoError(a.T, err)
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		now := time.Now()
		fmt.Fprintf(w, `{"status":{"macaddr":"","db_state":0,"time":%d,"time_ms":%d,"name":%q,"uid":%[3]q,"instance":"a",`+
			`"cluster":"","history":"","leader":"","version":"0.1.0","log_index":0,"digest":"","sees":null}}`,
			now.Unix(), now.UnixMilli(), name)
	})}
	go s.Serve(ln)
	a.T.Cleanup(func() { s.Close() })
	a.MustRun("node add " + name + " 127.0.0.1 " + port)
	return s
}
