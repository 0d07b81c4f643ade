//go:build system

package faults

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// The faults of TestChaos. Each function returns when its fault is over, although an agent may
// still be catching up.

// die ends an agent by a power loss or by kill -9. Power losses are never the minority.
func (c *chaos) die(a *agent) {
	if c.kills < c.powerLosses && c.rand.IntN(3) > 0 {
		c.kills++
		a.kill()
		return
	}
	c.powerLosses++
	a.powerOff()
}

func (c *chaos) oneDies(a *agent) {
	c.die(a)
	c.lieDead(4 * time.Second)
	a.start()
}

func (c *chaos) twoDie(a *agent) {
	b := c.except(a)[c.rand.IntN(len(c.agents)-1)]
	c.die(a)
	c.die(b)
	c.lieDead(4 * time.Second)
	a.start()
	b.start()
}

// longOutage keeps up to three agents dead until their alarms are overdue.
func (c *chaos) longOutage(*agent) {
	victims := c.rand.Perm(len(c.agents))[:1+c.rand.IntN(3)]
	for _, i := range victims {
		c.die(c.agents[i])
	}
	from := time.Now()
	c.watch(alarmWithin + 10*time.Second)
	c.dead = append(c.dead, span{from, time.Now()})
	for _, i := range victims {
		c.agents[i].start()
	}
}

func (c *chaos) freeze(a *agent) {
	a.signal(syscall.SIGSTOP)
	c.lieDead(8 * time.Second)
	a.signal(syscall.SIGCONT)
}

func (c *chaos) partition(*agent) {
	order := c.rand.Perm(len(c.agents))
	for i := range order {
		order[i]++
	}
	at := 1 + c.rand.IntN(2)
	c.cut(order[:at], order[at:])
	c.pause(12 * time.Second)
	for _, h := range c.hosts() {
		h.clearFirewall()
	}
}

// closePort closes the leader's port, as a new firewall does, until each of the other agents takes edits again. Raft alone
// would keep that leader, because its heartbeats still arrive.
func (c *chaos) closePort(leader *agent) {
	leader.host.closePort()
	closed := time.Now()
	testaid.Await(c.t, voterMost, func() error {
		c.neverOKWhileDifferent()
		for _, a := range c.except(leader) {
			if !c.writers[a].hasSucceededSince(c.t, closed) {
				return fmt.Errorf("%s has taken no edit since the port of the leader %s was closed", a.name, leader.name)
			}
		}
		return nil
	})
	c.logStep("all other agents take edits again after %.1f s", time.Since(closed).Seconds())
	c.pause(8 * time.Second)
	leader.host.clearFirewall()
}

// rollBack restores an agent's snapshot. If it has none, rollBack takes one and lets the agent die.
func (c *chaos) rollBack(a *agent) {
	if len(c.snapshots[a]) == 0 {
		c.takeSnapshot(a)
		c.oneDies(a)
		return
	}
	c.restoreSnapshots(c.withRandomStart(restorePlan{snapshots: c.snapshots[a]}))
	c.dropSnapshots(a)
}

// reinstall wipes a data directory. The founder keeps its flag to start a cluster, but also gets
// agents to try joining first. Edits arrive at once, and on a separate list they would stop it from
// rejoining.
func (c *chaos) reinstall(a *agent) {
	c.die(a)
	c.wipe(a)
	defer c.unlist(a)()
	other := c.agents[(slices.Index(c.agents, a)+1)%len(c.agents)]
	if a == c.agents[0] {
		a.start("--first", "--join", other.host.addr)
	} else {
		a.start("--join", other.host.addr)
	}
	c.awaitSuccession(a)
	c.awaitFiveVoters()
}

// awaitSuccession waits until a reinstalled agent is on the list, and knows five voters that all run. Until then, the
// voters may include its predecessor. In a cluster of five, the agent then has a vote.
func (c *chaos) awaitSuccession(a *agent) {
	c.t.Helper()
	testaid.Await(c.t, 2*time.Minute, func() error {
		answers := c.ping(c.agents...)
		if voters := c.votersAt(a, answers); len(voters) < 5 {
			return fmt.Errorf("%s knows %d voters that run, want 5", a.name, len(voters))
		}
		node, err := c.nodeAt(a, a.name)
		if err == nil && node.UID != answers[a].UID {
			return fmt.Errorf("node %s still belongs to an earlier agent", a.name)
		}
		return err
	})
}

// votersAt returns the agents that have answered, and that are voters according to one agent.
func (c *chaos) votersAt(at *agent, answers map[*agent]awa.Self) []*agent {
	uids := votersOf(answers[at])
	return slices.DeleteFunc(slices.Clone(c.agents), func(a *agent) bool { return !slices.Contains(uids, answers[a].UID) })
}

// fillDisk fills an agent's disk for a while, and may kill the agent meanwhile.
func (c *chaos) fillDisk(a *agent) {
	filler := filepath.Join(a.data(), "filler")
	fill(c.t, filler)
	c.pause(8 * time.Second)
	if c.rand.IntN(2) == 0 {
		c.die(a)
		a.start()
		c.pause(4 * time.Second)
	}
	testaid.NoError(c.t, os.Remove(filler))
}

// restore kills all agents at once, and starts a new history on one from a backup. The others
// restart with their old data. The first call takes the backup.
func (c *chaos) restore(a *agent) {
	if c.saved == "" {
		c.awaitFiveVoters() // an agent that was just rolled back can still have a list from before a recovery
		c.saved = c.backup(a)
		return
	}
	for _, a := range c.agents {
		c.die(a)
	}
	defer c.unlist(c.agents...)() // the backup can be older than a reinstall
	a.host.powerOn()
	c.wipe(a)
	if out, err := a.runOrForce("restore", c.saved); err != nil {
		c.t.Fatalf("restore on %s: %v: %s", a.name, err, out)
	}
	list, err := backup.Read(c.saved)
	testaid.NoError(c.t, err)
	c.saved = "" // it belongs to the old history
	for _, i := range c.rand.Perm(len(c.agents)) {
		c.agents[i].start()
	}
	c.awaitFiveVoters()
	c.rescues = append(c.rescues, rescue{command: byRestore, fork: list.State, over: time.Now()})
}

// recover kills all agents but two and starts a new history on a survivor. The dead then return
// with their old data. If the first survivor has missed the last edits, it must leave the recovery
// to the other.
func (c *chaos) recover(*agent) {
	c.awaitFiveVoters() // with only three voters, the two that are left may be a majority
	order := c.rand.Perm(len(c.agents))
	survivors, lost := order[:2], order[2:]
	behind := c.rand.IntN(2) == 0
	if behind {
		c.agents[survivors[0]].signal(syscall.SIGSTOP)
		c.pause(3 * time.Second)
	}
	for _, i := range lost {
		c.die(c.agents[i])
	}
	if behind {
		c.agents[survivors[0]].signal(syscall.SIGCONT)
	}
	c.pause(3 * time.Second)
	var refused []string
	var fork awa.Position
	for _, i := range survivors {
		a := c.agents[i]
		a.stop()
		out, err := a.runOrForce("recover")
		a.start()
		if err == nil {
			fork = *cmp.Or(c.awaitPing(a).Fork, &fork)
			fmt.Printf("After recover %s takes an edit in %v.\n", a.name,
				c.awaitEdit(a, fmt.Sprint("recovered", c.happens["recovered"])).Round(time.Millisecond))
			c.saved = ""
			break
		}
		refused = append(refused, fmt.Sprintf("%s: %v: %s", a.name, err, out))
	}
	if len(refused) > 1 { // one of them may have a shorter list than the other
		c.t.Errorf("recover on both that are left: %s", strings.Join(refused, "; "))
	}
	for _, i := range lost {
		c.agents[i].start()
	}
	c.awaitFiveVoters()
	c.rescues = append(c.rescues, rescue{command: byRecover, fork: fork.State, over: time.Now()})
}

// runOrForce runs restore or recover on the agent's data. If the command can't tell whether the other agents are lost,
// insist repeats it with --force, as an administrator who knows that they are.
func (a *agent) runOrForce(args ...string) ([]byte, error) {
	args = append(args, "--data-dir", a.data(), "--key-file", a.key)
	out, err := a.host.command(program.Path("awa-agent"), args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "if they are lost for good") {
		return out, err
	}
	return a.host.command(program.Path("awa-agent"), append(args, "--force")...).CombinedOutput()
}

// awaitFiveVoters waits until check_awa reports five voters, as an administrator would before continuing.
func (c *chaos) awaitFiveVoters() {
	c.t.Helper()
	testaid.Await(c.t, 2*time.Minute, func() error {
		c.neverOKWhileDifferent()
		got := c.ask(c.n(1), c.n(2))
		if got.Leader == "" || len(got.Voters) < 5 {
			return fmt.Errorf("the leader is %q, the voters are %v: %s", got.Leader, got.Voters, got.Text)
		}
		all := c.positions()
		for a, at := range all {
			if first := all[c.n(1)]; at.History != first.History {
				return fmt.Errorf("%s has node list %s, and n1 history %s", a.name, at.History, first.History)
			}
		}
		return nil
	})
}

// backup saves an agent's list to a file.
func (c *cluster) backup(a *agent) (file string) {
	c.t.Helper()
	file = filepath.Join(c.t.TempDir(), "backup.json")
	out, err := c.monitor.command(program.Path("awa-agent"), "backup", file, "--agent", a.host.addr, "--key-file",
		c.clusterKey()).CombinedOutput()
	if err != nil {
		c.t.Fatalf("backup of the list of %s: %v: %s", a.name, err, out)
	}
	return file
}

// wipe destroys the disk of an agent that is down, and its snapshots.
func (c *chaos) wipe(a *agent) {
	c.t.Helper()
	c.loseData(a)
	c.dropSnapshots(a)
}

// loseData empties an agent's data directory, and records the time. It saves the set-aside files first.
func (c *chaos) loseData(a *agent) {
	c.t.Helper()
	c.collectSetAside(a)
	a.empty()
	c.dataLosses[a.host.addr] = append(c.dataLosses[a.host.addr], time.Now())
}

// empty empties the data directory of an agent that is down.
func (a *agent) empty() {
	a.c.t.Helper()
	must(a.c.t, "find", a.data(), "-mindepth", "1", "-delete")
}
