package report_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// agents returns the status that n1 has of n healthy servers with an agent.
func agents(n int) status { return cluster(n).withRange(1, uint64(n), registered) }

func TestInflux_alive(t *testing.T) {
	router := func(n *node) { n.Node.UID = "" }
	alone := agents(3).with(silent, 2, 3).isolated()
	named := alone
	named.Nodes = alone.Nodes[1:2]
	named.Whole = &awa.Whole{OtherAgents: 2}
	for name, test := range map[string]struct {
		st                    status
		settings, alive, down string
	}{
		"one bad link":                {agents(3).with(unreachable(1, "n2"), 3), "", "1 1 1", "0"},
		"a death":                     {agents(3).with(silent, 3), "", "1 1 0", "1"},
		"a mismatch":                  {agents(3).with(reinstalled, 3), "", "1 1 0", "1"},
		"a reboot":                    {agents(3).with(stopped(awa.StopReboot, 0), 3), "stopped-state=ok", "1 1 0", "1"},
		"maintenance":                 {agents(3).with(both(silent, maintained), 3), "", "1 1 0", "0"},
		"no time for a node":          {agents(3).with(verdict(awa.Unjudged), 3), "", "1 1 -", "0"},
		"a single server":             {agents(1), "", "1", "0"},
		"a pair":                      {agents(2).with(silent, 2).isolated(), "", "1 0", "1"},
		"a pair and a silent device":  {alone.with(router, 3), "", "1 0 0", "2"},
		"cut off":                     {alone, "", "- - -", "-"},
		"cut off from thirty":         {agents(30).withRange(2, 30, silent).isolated(), "exclude=n[1-3]?*", "-…-", "-"},
		"cut off, one node selected":  {named, "node=n2", "-", "-"},
		"alone, but a router answers": {agents(4).with(silent, 2, 3).with(router, 4).isolated(), "", "1 0 0 1", "2"},
		"alone, but a server refuses": {alone.with(refusing, 3), "", "1 0 0", "2"},
		"alone after one shutdown":    {alone.with(both(stopped(awa.StopShutdown, 0), silent), 3), "", "1 0 0", "2"},
	} {
		t.Run(name, func(t *testing.T) {
			r := judge(t, test.st, test.settings)
			assertMatch(t, column(t, r, "awa_node", "alive"), test.alive)
			assertMatch(t, column(t, r, "awa_cluster", "down"), test.down)
		})
	}
}

func TestInflux_aliveRank(t *testing.T) {
	// A silent node has been so for a minute.
	silenced := func(ago time.Duration) func(*node) {
		return both(silent, func(n *node) { n.Node.Maintenance = awa.MaintenanceUntilOnline(now.Add(-ago)) })
	}
	silencedFor := func(ago time.Duration) func(*node) {
		return both(silent, both(maintained, func(n *node) { n.Node = n.Node.WithMaintenanceSince(now.Add(-ago)) }))
	}
	for name, test := range map[string]struct {
		st   status
		want string
	}{
		"own, alive and down":        {agents(4).with(unreachable(1, "n2"), 3).with(silent, 4), "0 2 2 1"},
		"cut off":                    {agents(3).with(silent, 2, 3).isolated(), "- - -"},
		"maintenance":                {agents(3).with(maintained, 2, 3).with(silent, 3), "0 - -"},
		"a silenced outage":          {agents(2).with(silenced(time.Second), 2), "0 1"},
		"an outage in a maintenance": {agents(2).with(silenced(time.Hour), 2), "0 -"},
		"silenced for a time":        {agents(2).with(silencedFor(time.Second), 2), "0 1"},
		"an outage in such a time":   {agents(2).with(silencedFor(time.Hour), 2), "0 -"},
		"a silenced shutdown":        {agents(2).with(both(stopped(awa.StopShutdown, time.Hour), silenced(0)), 2), "0 -"},
		"a silenced reboot":          {agents(2).with(both(stopped(awa.StopReboot, time.Minute), silenced(0)), 2), "0 -"},
		"a silenced overdue reboot":  {agents(2).with(both(stopped(awa.StopReboot, time.Hour), silenced(0)), 2), "0 1"},
	} {
		t.Run(name, func(t *testing.T) {
			assertMatch(t, column(t, judge(t, test.st, ""), "awa_node", "alive_rank"), test.want)
		})
	}
}
