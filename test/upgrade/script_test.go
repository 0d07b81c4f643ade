//go:build system

package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// outage is a case in which one agent survives.
type outage struct {
	agents  int // a1, a2, …; a1 starts the cluster
	voters  int
	devices int    // d1, d2, …
	dying   string // names of nodes
}

// TestScript_survivor checks that on_event gets the same events from the release and from today's agents: the outage of
// each dead node and its end, and nothing about the survivor.
func TestScript_survivor(t *testing.T) {
	released(t, releases.Last) // before the test loses its network
	if !rig.OwnHost(t) {
		return
	}
	// Packets to an address that lo doesn't have vanish, as if its server had no power.
	rig.Must(t, "sh", "-ec", `ip link add void arp off up type veth peer name void-peer
		ip link set void-peer up
		ip route add 10.0.0.0/8 dev void`)
	subnets := 0
	for name, o := range map[string]outage{
		"the first of two dies":  {agents: 2, voters: 1, dying: "a1"},
		"the second of two dies": {agents: 2, voters: 1, dying: "a2"},
		"two of three die":       {agents: 3, voters: 3, dying: "a2 a3"},
		"all devices die":        {agents: 1, voters: 1, devices: 3, dying: "d1 d2 d3"},
	} {
		for _, death := range []string{"power loss", "kill -9"} {
			for _, build := range []string{releases.Last, "today"} {
				subnets++
				subnet := fmt.Sprintf("10.1.%d", subnets)
				t.Run(name+"/"+death+"/"+build, func(t *testing.T) {
					t.Parallel()
					s := newSite(t, subnet, o, build == releases.Last)
					s.play(t, strings.Fields(o.dying), death == "power loss")
				})
			}
		}
	}
}

// site is a cluster in which each node has its own address, and all agents run the same script.
type site struct {
	*cluster
	servers  map[string]server
	messages string // the file to which the script appends
}

// server is a node with the functions that start and kill its agent or service.
type server struct {
	host        string
	start, kill func()
	returnEvent string // the event that ends its outage
}

// newSite starts the nodes of an outage, and waits until all are online.
func newSite(t *testing.T, subnet string, o outage, isReleased bool) *site {
	dir := t.TempDir()
	s := &site{servers: map[string]server{}, messages: filepath.Join(dir, "messages")}
	script := filepath.Join(dir, "script")
	rig.Write(t, s.messages, "")
	testaid.NoError(t, testaid.WriteProgram(script, []byte("#!/bin/sh\ncat >>'"+s.messages+"'\n"), 0o755))
	newHost := func() string {
		host := fmt.Sprintf("%s.%d", subnet, len(s.servers)+1)
		rig.Must(t, "ip", "addr", "add", host+"/32", "dev", "lo")
		return host
	}

	s.cluster = newCluster(t, releases.Last, program.NewKey(t), o.agents)
	for _, a := range s.agents {
		host := newHost()
		a.SetAddr(host + ":25483")
		a.Args = append(a.Args, "--my-host", host, "--on-event", script)
		a.Args = append(a.Args, "--ping-timeout", "1s", "--tcp-interval", "1s")
		if !isReleased {
			a.Change = nil
		}
		s.servers[a.Name] = server{host: host, start: a.Start, kill: a.Kill, returnEvent: "restarted"}
	}
	s.start(o.voters)
	for i := range o.devices {
		name := fmt.Sprintf("d%d", i+1)
		s.servers[name] = newDevice(t, newHost())
		s.run(s.agent, s.agents[0], "node", "add", name, s.servers[name].host, devicePort, "--tcp")
		s.awaitVerdict(s.agents[0], name, "online")
	}
	return s
}

const devicePort = "9100"

// newDevice starts a node without an agent.
func newDevice(t *testing.T, host string) server {
	var port net.Listener
	device := server{
		host:        host,
		start:       func() { port = listen(t, host, devicePort) },
		kill:        func() { port.Close() },
		returnEvent: "online",
	}
	device.start()
	return device
}

// play kills nodes and starts them again. If they lose power, their addresses don't answer meanwhile.
func (s *site) play(t *testing.T, dying []string, losePower bool) {
	want := map[string][]string{}
	for _, name := range dying {
		if losePower {
			rig.Must(t, "ip", "addr", "del", s.servers[name].host+"/32", "dev", "lo")
		}
		s.servers[name].kill()
		want[name] = []string{"offline offline critical"}
	}
	s.awaitEvents(t, want)
	for _, name := range dying {
		if losePower {
			rig.Must(t, "ip", "addr", "add", s.servers[name].host+"/32", "dev", "lo")
		}
		s.servers[name].start()
		want[name] = append(want[name], s.servers[name].returnEvent+" online ok")
	}
	s.awaitEvents(t, want)
}

// awaitEvents waits until the script has got exactly the wanted events of each node, as "event verdict severity". It
// ignores health codes and events that are sent again.
func (s *site) awaitEvents(t *testing.T, want map[string][]string) {
	t.Helper()
	testaid.Await(t, 40*time.Second, func() error {
		got := map[string][]string{}
		for line := range strings.Lines(rig.FileText(t, s.messages)) {
			var m struct {
				Events []struct{ Node, Code, Event, Verdict, Severity string }
			}
			if err := json.Unmarshal([]byte(line), &m); err != nil {
				return err // the script is still writing
			}
			for _, e := range m.Events {
				if e.Code == "" {
					got[e.Node] = slices.Compact(append(got[e.Node], e.Event+" "+e.Verdict+" "+e.Severity))
				}
			}
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			return fmt.Errorf("the script got %q, want %q", got, want)
		}
		return nil
	})
}
