//go:build system

package test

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
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/events"
	"are-we-alive/test/program"
)

// eventLine is an event in awa-agent events -o json.
type eventLine struct {
	Event string
	Why   string
}

// eventsOf returns what an agent says of a node, as "event: why".
func (a *agent) eventsOf(node string) (lines []string) {
	a.t.Helper()
	r := program.Run(a.t, "awa-agent", "events", "--agent", a.Addr(), "--key-file", "", "--node", node, "-o", "json")
	if r.Code != 0 && !strings.Contains(r.Errors, "the list has no node "+node) { // one that was removed has no events yet
		a.t.Fatal(r)
	}
	for line := range strings.Lines(r.Out) {
		var e eventLine
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			a.t.Fatalf("%s: %v", line, err)
		}
		if e.Event == "raised" || e.Event == "cleared" {
			continue // that the list was behind for a moment, say
		}
		text := strings.TrimSuffix(e.Event+": "+e.Why, ": ")
		if e.Event == "maintenance" {
			text = e.Event
		}
		lines = append(lines, text)
	}
	return lines
}

// notices are the runs of the agents' handler, which has a file for each.
type notices struct {
	t       *testing.T
	dir     string
	program string
	seen    int
}

// newNotices makes a handler that keeps what it reads.
func newNotices(t *testing.T) *notices {
	t.Helper()
	n := &notices{t: t, dir: t.TempDir(), program: filepath.Join(t.TempDir(), "handler")}
	// The input is empty if the agent is killed right after starting the handler. Nobody has heard anything then.
	n.write(`cd "` + n.dir + `" && cat >new.$$ && [ -s new.$$ ] && mv new.$$ "$(date +%s%N).$$"`)
	return n
}

// write replaces the handler, as a package does: by a new file.
func (n *notices) write(text string) {
	n.t.Helper()
	if err := errors.Join(testaid.WriteProgram(n.program+".new", []byte("#!/bin/sh\n"+text+"\n"), 0o755),
		os.Rename(n.program+".new", n.program)); err != nil {
		n.t.Fatal(err)
	}
}

// all returns what was told in all runs, in their order.
func (n *notices) all() (messages []events.Message) {
	n.t.Helper()
	files, err := filepath.Glob(n.dir + "/[0-9]*")
	testaid.NoError(n.t, err)
	slices.Sort(files)
	for _, file := range files {
		b, err := os.ReadFile(file)
		var m events.Message
		if err == nil {
			err = json.Unmarshal(b, &m)
		}
		if err != nil {
			n.t.Fatalf("%s: %v", b, err)
		}
		messages = append(messages, m)
	}
	return messages
}

// awaitDead waits until people take just these nodes for dead.
func (n *notices) awaitDead(most time.Duration, names ...string) {
	n.t.Helper()
	testaid.Await(n.t, most+whileBusy, func() error {
		dead, _ := n.known()
		if !slices.Equal(dead, names) {
			return fmt.Errorf("people take %q for dead, want %q", dead, names)
		}
		return nil
	})
}

// known returns which nodes people take for dead, and how often they heard what they knew.
func (n *notices) known() (dead []string, twice int) {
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

// whileBusy is how much longer the end of a run may take on a busy machine.
const whileBusy = 30 * time.Second

// await waits for further runs with these texts, and for no others.
func (n *notices) await(most time.Duration, texts ...string) {
	n.t.Helper()
	if len(texts) > 0 {
		most += whileBusy
	}
	testaid.Await(n.t, most, func() error {
		var all []string
		for _, m := range n.all()[n.seen:] {
			text, _, _ := strings.Cut(m.Text, ":")
			all = append(all, text)
		}
		if !slices.Equal(all, texts) {
			return fmt.Errorf("the runs are %q, want %q", all, texts)
		}
		return nil
	})
	n.seen += len(texts)
}

// witnesses are all agents of a cluster but one, and what each has said of that one before.
type witnesses struct {
	t      *testing.T
	victim *agent
	all    []*agent
	before map[*agent]int
}

func (c *cluster) witnesses(victim *agent) *witnesses {
	c.t.Helper()
	w := &witnesses{t: c.t, victim: victim, before: map[*agent]int{}}
	for _, a := range c.agents {
		if a != victim {
			w.all = append(w.all, a)
			w.before[a] = len(a.eventsOf(victim.Name))
		}
	}
	return w
}

// want waits until each says just this besides what it said before.
func (w *witnesses) want(lines ...string) {
	w.t.Helper()
	w.wantBut("", lines...)
}

// wantBut is want, where each may also say something that begins with some words.
func (w *witnesses) wantBut(words string, lines ...string) {
	w.t.Helper()
	allowed := func(line string) bool { return words != "" && strings.HasPrefix(line, words) }
	said := map[*agent]int{}
	testaid.Await(w.t, 30*time.Second, func() error {
		for _, a := range w.all {
			all := slices.Clone(a.eventsOf(w.victim.Name)[w.before[a]:])
			said[a] = len(all)
			for i := range all { // a ping may have been under way when it was killed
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

// Whole agents are treated in every way. Each of the others has one event for each thing
// that was done, word by word, and people are told each once.
func TestEvents(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	c := newCluster(t, 3, "--on-event", told.program)
	c.awaitVoters(3)
	_, others := c.awaitLeader("")
	victim := others[1]
	w := c.witnesses(victim)
	const refused = "offline: the host answers, its agent is not running (connection refused), 1 other does not see it either"

	victim.Kill()
	w.want(refused)
	told.await(20*time.Second, victim.Name+" offline")
	victim.Start()
	w.want("restarted: its agent was restarted")
	told.await(20*time.Second, victim.Name+" restarted")

	victim.Signal(syscall.SIGTERM)
	victim.Wait(20 * time.Second)
	w.want("stopped: by a signal", "offline: its agent was stopped (by a signal), 1 other does not see it either")
	told.await(20*time.Second, victim.Name+" offline")
	if r := program.Run(t, "check_awa", "-H", others[0].Addr(), "-k", "", "--stopped-state", "ok"); r.Code != 0 ||
		!strings.Contains(r.Out, victim.Name+" offline: agent stopped ") {
		t.Errorf("check_awa: %+v", r)
	}
	if r := program.Run(t, "check_awa", "-H", others[0].Addr(), "-k", ""); r.Code != 2 ||
		!strings.Contains(r.Out, victim.Name+" offline: agent stopped ") {
		t.Errorf("check_awa: %+v", r)
	}
	victim.Start()
	w.want("restarted: its agent was restarted")
	told.await(20*time.Second, victim.Name+" restarted")

	victim = others[0] // so that none is flapping
	w = c.witnesses(victim)
	victim.Signal(syscall.SIGSTOP)
	w.want("offline: reply: no answer within 1s, 1 other does not see it either")
	told.await(20*time.Second, victim.Name+" offline")
	victim.Signal(syscall.SIGCONT)
	w.wantBut("unreachable: ", "online") // it may answer one of them before the other
	told.await(20*time.Second, victim.Name+" online")

	for _, args := range [][]string{{"--for", "1h"}, {"--off"}} {
		if r := program.Run(t, "awa-agent", append([]string{"node", "maintain", victim.Name, "--agent", w.all[0].Addr(),
			"--key-file",
			""}, args...)...); r.Code != 0 {
			t.Fatal(r)
		}
		if args[0] == "--for" {
			w.want("maintenance")
			victim.Kill()
			w.want(refused)
			victim.Start()
			w.want("restarted: its agent was restarted")
		} else {
			w.want("maintenance_ended")
		}
	}
	told.await(0) // nothing was told of it

	other := newAgent(t, "a4", "--join", c.agents[0].Addr())
	other.Start()
	c.awaitNodes(4)
	if r := program.Run(t, "awa-agent", "node", "remove", "a4", "--agent", c.agents[0].Addr(), "--key-file", ""); r.Code != 0 {
		t.Fatal(r)
	}
	other.Kill()
	testaid.Await(t, 20*time.Second, func() error {
		all := w.all[0].eventsOf("a4")
		want := []string{"joined: at " + other.Addr(), "online", "removed"}
		if len(all) == 3 && all[0] == want[1] { // seen by a sweep before its joining was written
			want[0], want[1] = want[1], want[0]
		}
		if !slices.Equal(all, want) {
			return fmt.Errorf("%q", all)
		}
		return nil
	})
}

// fakeNodes answers pings as nodes of a list that no agent registered.
type fakeNodes struct {
	t       *testing.T
	of      *agent // whose list it is
	servers []*http.Server
	pings   atomic.Int64
	delay   atomic.Int64 // of an answer, in nanoseconds
}

// newFakeNodes opens so many ports, adds their nodes c1, c2, … to the list of an agent, and
// waits until it sees them.
func newFakeNodes(t *testing.T, a *agent, n int) *fakeNodes {
	t.Helper()
	c := &fakeNodes{t: t, of: a}
	for range n {
		c.add()
	}
	testaid.Await(t, 30*time.Second, func() error {
		st, err := a.status(true)
		online := 0
		for _, node := range st.Nodes {
			if node.Verdict == "online" {
				online++
			}
		}
		if err == nil && online != n+1 {
			err = fmt.Errorf("%d of %d nodes are online", online, n+1)
		}
		return err
	})
	return c
}

// add opens a port, and adds its node to the list.
func (c *fakeNodes) add() {
	c.t.Helper()
	name, uid := fmt.Sprintf("c%d", len(c.servers)+1), fmt.Sprintf("u%d", len(c.servers)+1)
	ln, err := net.Listen("tcp", testaid.FreeAddr(c.t)) // where nobody else's agent answers once it is closed
	testaid.NoError(c.t, err)
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c.pings.Add(1)
		<-time.After(time.Duration(c.delay.Load()))
		now := time.Now()
		fmt.Fprintf(w, `{"status":{"macaddr":"","db_state":0,"time":%d,"time_ms":%d,"name":%q,"uid":%q,"instance":"a",`+
			`"cluster":"","history":"","leader":"","version":"0.1.0","log_index":0,"digest":"","sees":null}}`,
			now.Unix(), now.UnixMilli(), name, uid)
	})}
	go s.Serve(ln)
	c.t.Cleanup(func() { s.Close() })
	c.servers = append(c.servers, s)
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	r := program.Run(c.t, "awa-agent", "node", "add", name, "127.0.0.1", port, "--agent", c.of.Addr(), "--key-file", "")
	if r.Code != 0 {
		c.t.Fatalf("%+v", r)
	}
}

// die closes the ports of some nodes at once, and every connection to them.
func (c *fakeNodes) die(from, to int) {
	for _, s := range c.servers[from:to] {
		s.Close()
	}
}

// 40 nodes that die at once are one call. Whatever the handler does, the sweeps continue.
func TestEvents_massDeath(t *testing.T) {
	t.Parallel()
	told := newNotices(t)
	a := newAgent(t, "a1", "--first", "--on-event", told.program)
	a.Start()
	(&cluster{t: t, agents: []*agent{a}}).awaitNodes(1)
	c := newFakeNodes(t, a, 45)
	told.await(0)
	c.die(0, 40)
	told.await(20*time.Second, "40 offline")
	told.await(0)

	calm := sweeps(t, a, 15)
	for i, wild := range []struct{ name, text string }{
		{"floods its output", "yes"},
		{"exits 1", "exit 1"},
		{"is replaced", "rm -f \"$0\"; sleep 2"},
	} {
		told.write(wild.text)
		c.die(40+i, 41+i)
		a.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool {
			return l.Msg == "running the on_event program" && strings.Contains(l.Text, fmt.Sprint("c", 41+i))
		}, a.Ended)
		t.Logf("a sweep takes %v with a handler that %s, and %v without", sweeps(t, a, 15), wild.name, calm)
		a.Signal(syscall.SIGHUP) // the one under way is not ended by that
	}
}

// sweeps waits for so many background sweeps, which must not stop, and returns the median
// of their times.
func sweeps(t *testing.T, a *agent, n int) time.Duration {
	t.Helper()
	var took []time.Duration
	last := ""
	for len(took) < n {
		testaid.Await(t, 5*time.Second, func() error {
			st, err := a.status(true)
			if err == nil && st.SweptAt == last {
				err = errors.New("no further sweep")
			}
			if err == nil {
				last = st.SweptAt
				took = append(took, time.Duration(st.TookMS*float64(time.Millisecond)))
			}
			return err
		})
	}
	slices.Sort(took)
	return took[len(took)/2]
}
