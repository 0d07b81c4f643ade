//go:build system

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/events"
	"are-we-alive/test/program"
)

// alertmanager is a running Alertmanager of Debian, on its usual port.
type alertmanager struct {
	t    *testing.T
	conf string
	stop func()
}

// alert is what Alertmanager knows of one.
type alert struct {
	Labels, Annotations map[string]string
	StartsAt, EndsAt    time.Time
}

func startAlertmanager(t *testing.T) *alertmanager {
	t.Helper()
	a := &alertmanager{t: t, conf: filepath.Join(t.TempDir(), "alertmanager.yml"), stop: func() {}}
	write(t, a.conf, "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
	a.restart()
	return a
}

// restart starts it again, without the alerts that it had.
func (a *alertmanager) restart() {
	a.t.Helper()
	a.stop()
	a.stop = startServer(a.t, "prometheus-alertmanager", "--config.file="+a.conf, "--storage.path="+a.t.TempDir(),
		"--web.listen-address=127.0.0.1:9093", "--cluster.listen-address=")
}

// await waits until the alerts that fire are these, in the words of a function, and returns all. It leaves out the
// cluster's id.
func (a *alertmanager) await(say func(alert) string, want ...string) (all []alert) {
	a.t.Helper()
	testaid.Await(a.t, 30*time.Second, func() error {
		resp, err := client.Get("http://127.0.0.1:9093/api/v2/alerts?active=true")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		all = nil
		if err := json.NewDecoder(resp.Body).Decode(&all); err != nil {
			return err
		}
		var texts []string
		for _, found := range all {
			delete(found.Labels, "cluster")
			if text := say(found); text != "" {
				texts = append(texts, text)
			}
		}
		slices.Sort(texts)
		if !slices.Equal(texts, want) {
			return fmt.Errorf("the alerts are %q, want %q", texts, want)
		}
		return nil
	})
	return all
}

// TestHandlers_alertmanager_story has nodes die, and all happen that may come between an alert and its end. Those that
// fire are always those of the nodes that are dead and not excused.
func TestHandlers_alertmanager_story(t *testing.T) {
	t.Parallel()
	hosts := []string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5"}
	if !ownHost(t, hosts, "prometheus-alertmanager", "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
	a := startAlertmanager(t)
	installHandlers(t, "url=http://127.0.0.1:9093\n")
	var nodes []siteNode
	for i, host := range hosts {
		nodes = append(nodes, siteNode{fmt.Sprint("n", i+1), host, "rack=a"})
	}
	s := newSiteWith(t, []string{"--on-event", handlerFolder + "/alertmanager", "--on-event-repeat", "10s"}, nodes...)
	for _, host := range hosts {
		s.awaitOK(t, host, len(hosts))
	}
	fires := func(names ...string) {
		t.Helper()
		began := time.Now()
		a.await(func(a alert) string {
			if a.Labels["code"] != "" {
				return ""
			}
			return a.Labels["node"]
		}, names...)
		t.Logf("after %s: %v", time.Since(began).Round(time.Second), names)
	}
	var seen struct {
		Leader string
		Voters []string
	}
	testaid.Await(t, time.Minute, func() error { // two of them are dead at a time
		r := program.Run(t, "check_awa", "-H", hosts[0], "-k", s.checkKey, "-o", "json")
		if err := json.Unmarshal([]byte(r.Out), &seen); err != nil || len(seen.Voters) < len(hosts) {
			return fmt.Errorf("there are not %d voters yet: %w %s", len(hosts), err, r.Out)
		}
		return nil
	})
	leader := seen.Leader
	nodes = slices.DeleteFunc(nodes, func(n siteNode) bool { return n.name == leader })
	first, second, lives := nodes[0].name, nodes[1].name, nodes[2].host
	edit := func(args ...string) {
		t.Helper()
		s.node(t, append(args, "--agent", lives)...)
	}

	fires()
	s.agents[first].Kill()
	fires(first)
	s.agents[leader].Kill()
	fires(sorted(first, leader)...)
	a.restart()
	fires(sorted(first, leader)...)
	s.agents[leader].Start()
	fires(first)
	edit("set", first, "--label", "ticket=1")
	if r := program.Run(t, "awa-agent", "cluster", "name", "prod", "--agent", lives, "--key-file", s.keyFile); r.Code != 0 {
		t.Fatal(r)
	}
	fires(first)
	s.agents[first].Start()
	fires()
	s.agents[first].Kill()
	fires(first)
	s.agents[second].Kill()
	fires(sorted(first, second)...)
	edit("remove", first)
	fires(second)
	edit("maintain", second, "--for", "1h")
	fires()
	s.agents[second].Start()
	fires()
}

func sorted(names ...string) []string {
	slices.Sort(names)
	return names
}

// TestHandlers_alertmanager_edited has a node edited while it is dead. Under another name it is another node to
// people, and a label counts from the next alert on. Each alert ends with the labels that it was raised with.
func TestHandlers_alertmanager_edited(t *testing.T) {
	t.Parallel()
	if !ownHost(t, handlerHosts, "prometheus-alertmanager", "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
	a := startAlertmanager(t)
	s := handlerSite(t, "alertmanager", "url=http://127.0.0.1:9093\n", "--on-event-repeat", "10s")
	labels := func(a alert) string {
		if a.Labels["code"] != "" {
			return ""
		}
		return a.Labels["node"] + " " + a.Labels["awa_role"]
	}
	edit := func(args ...string) {
		t.Helper()
		s.node(t, append(args, "--agent", handlerHosts[0])...)
	}

	s.agents["cache1"].Kill()
	raised := a.await(labels, "cache1 db")[0]
	edit("set", "cache1", "--name", "cache9")
	if renamed := a.await(labels, "cache9 db")[0]; renamed.StartsAt.Before(raised.StartsAt) {
		t.Errorf("the alert began at %s, and under the new name at %s", raised.StartsAt, renamed.StartsAt)
	}
	edit("set", "cache9", "--label", "role=cache")
	s.agents["web2"].Kill() // whose alert is sent after the change of the label
	a.await(labels, "cache9 db", "web2 web")
	s.agents["cache1"].Start()
	a.await(labels, "web2 web")
	s.agents["cache1"].Kill()
	a.await(labels, "cache9 cache", "web2 web")
	edit("remove", "cache9")
	edit("set", "web2", "--name", "web9", "--label", "role=proxy")
	a.await(labels, "web9 proxy")
	s.agents["web2"].Start()
	a.await(labels)
}

// TestHandlers_alertmanager_released has the agents run a program that was written for the messages of a release.
func TestHandlers_alertmanager_released(t *testing.T) {
	t.Parallel()
	const released = "ce9a265:packaging/handlers/alertmanager"
	text, err := exec.Command("git", "show", released).Output()
	if err != nil {
		testaid.Skip(t, "the history has no ", released, ", run git fetch --unshallow: ", err)
	}
	if !ownHost(t, handlerHosts, "prometheus-alertmanager", "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
	a := startAlertmanager(t)
	must(t, "mkdir", handlerFolder)
	testaid.NoError(t, testaid.WriteProgram(handlerFolder+"/released", text, 0o755))
	s := handlerSite(t, "released", "url=http://127.0.0.1:9093\n", "--on-event-repeat", "10s")
	name := func(a alert) string { return a.Labels["node"] + " " + a.Labels["awa_role"] + a.Labels["code"] }
	s.agents["cache1"].Kill()
	a.await(name, "cache1 db")
	s.node(t, "set", "cache1", "--label", "role=cache", "--agent", handlerHosts[0])
	s.agents["cache1"].Start()
	a.await(name)
}

// TestHandlers_alertmanager_many passes on as many events as a message may hold, as when a room loses its power.
func TestHandlers_alertmanager_many(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		testaid.Skip(t, err, "; test/install-debian.sh installs it")
	}
	dir := t.TempDir()
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(dir, "curl"), []byte("#!/bin/sh\nexec cat\n"), 0o755))
	var all []object
	for i := range events.MaxEvents {
		all = append(all, nodeEvent(fmt.Sprint("web", i), "offline", "critical", "offline",
			object{"why": "connect: no answer within 1s"}))
	}
	message, err := json.Marshal(told(all, all...))
	testaid.NoError(t, err)
	cmd := exec.Command("../packaging/handlers/alertmanager")
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	cmd.Stdin = bytes.NewReader(message)
	var alerts []any
	out, err := cmd.Output()
	if err != nil || json.Unmarshal(out, &alerts) != nil || len(alerts) != events.MaxEvents {
		t.Errorf("%v, with %d alerts", err, len(alerts))
	}
}
