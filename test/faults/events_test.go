//go:build system && !only

package faults

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// eventsOf returns an agent's events for a node, as "event: why", without health codes.
func (c *cluster) eventsOf(at *agent, node string) (lines []string) {
	c.t.Helper()
	out, err := c.monitor.command(program.Path("awa-agent"), "events", "--agent", at.host.addr, "--key-file", c.checkKey(),
		"--node", node, "-o", "json").Output()
	if err != nil {
		c.t.Fatalf("events of %s: %v", at.name, err)
	}
	for line := range strings.Lines(string(out)) {
		var e struct{ Event, Why string }
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			c.t.Fatalf("awa-agent events printed %s, want JSON: %v", line, err)
		}
		if e.Event != "raised" && e.Event != "cleared" {
			lines = append(lines, strings.TrimSuffix(e.Event+": "+e.Why, ": "))
		}
	}
	return lines
}

// mayFollow has the events that can follow each event of a node whose link flaps. If the link changes between an agent's
// ping and the second opinions, the node is unreachable for one sweep.
var mayFollow = map[string][]string{
	"online":      {"offline", "unreachable"},
	"offline":     {"online", "unreachable"},
	"unreachable": {"online", "offline"},
}

// linkChanges returns how often the events say that a node stopped or began answering.
func linkChanges(lines []string) (count int) {
	wasOnline := true
	for _, line := range lines {
		isOnline := line == "online"
		if isOnline != wasOnline {
			count++
		}
		wasOnline = isOnline
	}
	return count
}

func isFlapping(line string) bool {
	return strings.HasPrefix(line, "flapping: 6 changes in 10 min, now ")
}

// TestEvents cuts a path, then flaps a link six times. Each agent must record
// what it saw, and each event is notified once.
func TestEvents(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	runs := t.TempDir()
	program := filepath.Join(c.dir, "handler")
	if err := os.WriteFile(program, []byte("#!/bin/sh\ncat >"+runs+"/.$$ && mv "+runs+"/.$$ "+runs+"/$(date +%s%N)\n"),
		0o755); err != nil {
		t.Fatal(err)
	}
	conf, err := json.Marshal(map[string]string{"on_event": program})
	testaid.NoError(t, err)
	before := map[*agent]int{}
	const flapping, cut = "n5", "n3"
	for _, a := range c.agents { // reload the configuration
		testaid.NoError(t, os.WriteFile(filepath.Join(a.dir, "cluster_info.json"), conf, 0o600))
		a.signal(syscall.SIGHUP)
	}
	since := func(a *agent, node string) []string { return c.eventsOf(a, node)[before[a]:] }
	mark := func(node string) {
		for _, a := range c.agents {
			before[a] = len(c.eventsOf(a, node))
		}
	}

	mark(cut)
	c.cut([]int{1}, []int{3})
	const away, back = "unreachable: ", "online"
	await := func(want func(a *agent, lines []string) error) {
		t.Helper()
		testaid.Await(t, waitMost, func() error {
			for _, a := range c.agents {
				if err := want(a, since(a, cut)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	await(func(a *agent, lines []string) error {
		if a == c.n(1) && (len(lines) != 1 || !strings.HasPrefix(lines[0], away)) || a != c.n(1) && len(lines) != 0 {
			return fmt.Errorf("%s says of %s: %q", a.name, cut, lines)
		}
		return nil
	})
	for _, a := range c.agents {
		a.host.clearFirewall()
	}
	await(func(a *agent, lines []string) error {
		if a == c.n(1) && (len(lines) != 2 || lines[1] != back) || a != c.n(1) && len(lines) != 0 {
			return fmt.Errorf("%s says of %s: %q", a.name, cut, lines)
		}
		return nil
	})

	mark(flapping)
	awaitChanges := func(count int) {
		t.Helper()
		testaid.Await(t, waitMost, func() error {
			for _, a := range c.agents[:4] {
				lines := since(a, flapping)
				if linkChanges(lines) != count && !slices.ContainsFunc(lines, isFlapping) {
					return fmt.Errorf("%s says of %s: %q, want %d changes", a.name, flapping, lines, count)
				}
			}
			return nil
		})
	}
	for outage := range 3 { // at a fixed rate, agents whose sweeps are in phase with the link would miss changes
		c.n(5).host.cutOff()
		awaitChanges(2*outage + 1)
		c.n(5).host.clearFirewall()
		awaitChanges(2*outage + 2)
	}
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for range 3 { // no agent records these
		c.n(5).host.cutOff()
		<-tick.C
		c.n(5).host.clearFirewall()
		<-tick.C
	}
	c.awaitAll(c.n(1))
	flap := 0
	for _, a := range c.agents[:4] {
		lines := since(a, flapping)
		t.Logf("%s says of %s:\n%s", a.name, flapping, strings.Join(lines, "\n"))
		previous := back
		for i, line := range lines {
			event, _, _ := strings.Cut(line, ":")
			switch {
			case isFlapping(line) && i == 5 && len(lines) == 6:
				flap++
			case i < 5 && slices.Contains(mayFollow[previous], event):
			default:
				t.Errorf("%s says of %s, as number %d: %s", a.name, flapping, i+1, line)
			}
			previous = event
		}
	}
	if flap < 4 {
		t.Errorf("%d of 4 agents say that %s is flapping", flap, flapping)
	}
	files, err := filepath.Glob(runs + "/[0-9]*")
	testaid.NoError(t, err)
	slices.Sort(files)
	var texts []string
	for _, file := range files {
		b, err := os.ReadFile(file)
		var m struct{ Agent, Text string }
		if err == nil {
			err = json.Unmarshal(b, &m)
		}
		if err != nil {
			t.Fatalf("the handler got %s, want JSON: %v", b, err)
		}
		texts = append(texts, m.Agent+": "+m.Text)
	}
	t.Logf("people were told:\n%s", strings.Join(texts, "\n"))
	if n := len(slices.DeleteFunc(slices.Clone(texts), func(text string) bool {
		return !strings.Contains(text, say.Flapping.Headline(flapping))
	})); n > 1 {
		t.Errorf("people were told %d times that %s is flapping", n, flapping)
	}
	for i := range texts {
		if i > 0 && texts[i] == texts[i-1] {
			t.Errorf("people were told twice: %s", texts[i])
		}
	}
}
