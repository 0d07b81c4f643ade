//go:build system

package faults

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// Timeouts for waits. They assert nothing about speed.
const (
	waitMost  = 20 * time.Second // for actions that should be immediate
	voterMost = time.Minute      // for five voters: an agent must be online for 10 s
)

// port is where all agents listen, each on its own host.
const port = "25483"

// cluster is five agents, n1 to n5, on hosts h1 to h5, plus a monitor host that queries them. n4 is
// listed by its DNS name.
type cluster struct {
	t       *testing.T
	net     *network
	names   *nameServer
	monitor *host
	agents  []*agent
	spare   *host  // a host for extra agents; may be nil
	extra   *agent // the agent on the spare host
	dir     string // holds the keys
}

// agent is an awa-agent on a host of its own.
type agent struct {
	c     *cluster
	host  *host
	name  string
	at    string        // its host in the node list
	key   string        // the file of the cluster's key
	ahead time.Duration // how far its clock is ahead
	dir   string        // holds the data directory; the process runs in it
	log   *logBook

	// process is not embedded, because only the methods below record their effects in the host's truth.
	process *program.Agent

	syncDelay time.Duration // how much longer its disk takes for each sync
	env       []string      // added to its environment
}

// newCluster starts five agents, and waits until all see each other and all vote.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := newSmallCluster(t, 5)
	c.names = newNameServer(c.net.bridge)
	named := c.n(4)
	named.at = "n4.awa.test"
	c.names.set(named.at, named.host.addr)
	c.startAll()
	for _, a := range c.agents {
		c.awaitAll(a)
	}
	c.awaitVoters(5, voterMost)
	return c
}

func (c *cluster) clusterKey() string { return filepath.Join(c.dir, "cluster.key") }
func (c *cluster) checkKey() string   { return filepath.Join(c.dir, "check.key") }

// newKey creates a cluster key in the named file.
func (c *cluster) newKey(name string) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	must(c.t, program.Path("awa-agent"), "key", "new", path)
	return path
}

// n returns agent n1 to n5. Number 6 is the extra agent that a row has started.
func (c *cluster) n(number int) *agent {
	if number > len(c.agents) {
		return c.extra
	}
	return c.agents[number-1]
}

// except returns all agents except one.
func (c *cluster) except(one *agent) []*agent {
	return slices.DeleteFunc(slices.Clone(c.agents), func(a *agent) bool { return a == one })
}

// hosts returns all hosts, the monitor too.
func (c *cluster) hosts() []*host {
	all := []*host{c.monitor}
	if c.spare != nil {
		all = append(all, c.spare)
	}
	for _, a := range c.agents {
		all = append(all, a.host)
	}
	return all
}

// newAgent prepares an agent, which is killed when the test ends.
func (c *cluster) newAgent(name string, h *host, at string) *agent {
	c.t.Helper()
	process := program.NewAgent(c.t, name)
	a := &agent{c: c, host: h, name: name, at: at, key: c.clusterKey(), dir: process.Dir, log: &logBook{}, process: process}
	c.t.Cleanup(func() {
		a.kill()
		a.log.check(c.t, name)
	})
	return a
}

// data is the agent's data directory.
func (a *agent) data() string { return a.process.Data() }

// addr returns the address at which the agent listens.
func (a *agent) addr() string { return a.host.addr + ":" + port }

// command prepares the process. It runs awa-agent, or this test binary if the agent's clock is
// ahead.
func (a *agent) command(args ...string) *exec.Cmd {
	data := a.data()
	if a.ahead == 0 {
		run := []string{program.Path("awa-agent"), "run", "--my-name", a.name, "--my-host", a.at, "--data-dir", data,
			"--key-file", a.key, "--log-format", "json"}
		line := slices.Concat(slowSync(a.syncDelay), run, args)
		return a.host.command(line[0], line[1:]...)
	}
	self, err := os.Executable()
	testaid.NoError(a.c.t, err)
	cmd := a.host.command(self, a.name, a.at, data, a.key)
	cmd.Env = append(cmd.Env, childEnv(roleClock, a.ahead.String()))
	return cmd
}

// start turns on the server if it is off, starts the agent and waits until it listens.
func (a *agent) start(args ...string) {
	a.c.t.Helper()
	a.host.powerOn()
	a.spawn(args...)
}

// spawn starts the agent, whether or not its link is up, and waits until it listens.
func (a *agent) spawn(args ...string) {
	a.c.t.Helper()
	from := a.log.len()
	a.startCommand(a.command(args...))
	a.awaitLog(from, `"msg":"listening"`)
	a.host.truth.end(agentDown, a.host)
}

// startCommand starts cmd as the agent's process, and doesn't wait.
func (a *agent) startCommand(cmd *exec.Cmd) {
	a.c.t.Helper()
	cmd.Dir = a.dir
	cmd.Stderr = a.log
	cmd.Env = append(cmd.Env, a.env...)
	a.process.StartCommand(cmd)
}

// awaitLog waits until the agent's log contains text after the given offset.
func (a *agent) awaitLog(from int, text string) {
	a.c.t.Helper()
	testaid.Await(a.c.t, waitMost, func() error {
		if !strings.Contains(a.log.String()[from:], text) {
			return fmt.Errorf("the log of %s has no %s:\n%s", a.name, text, a.log.tail())
		}
		return nil
	})
}

func (a *agent) signal(sig syscall.Signal) {
	a.c.t.Helper()
	a.process.Signal(sig)
	switch sig {
	case syscall.SIGSTOP, syscall.SIGTERM:
		a.host.truth.begin(agentDown, a.host, nil)
	case syscall.SIGCONT:
		a.host.truth.end(agentDown, a.host)
	}
}

// kill kills the process, also a stopped one, and waits until it is gone.
func (a *agent) kill() {
	if a.process.Ended != nil { // it was started
		a.host.truth.begin(agentDown, a.host, nil)
		a.process.Kill()
		a.killScripts()
	}
}

// revive starts the agent unless it runs.
func (a *agent) revive() {
	a.c.t.Helper()
	if !a.process.Alive() {
		a.start()
	}
}

// stop ends the process as systemd does.
func (a *agent) stop() {
	a.c.t.Helper()
	a.signal(syscall.SIGTERM)
	select {
	case <-a.process.Ended:
	case <-time.After(waitMost):
		a.c.t.Fatalf("agent %s has not ended after %v:\n%s", a.name, waitMost, a.log.tail())
	}
}

// cut drops all packets between two groups of agents.
func (c *cluster) cut(some, others []int) {
	for _, a := range some {
		for _, b := range others {
			c.n(a).host.dropFrom(c.n(b).host)
			c.n(b).host.dropFrom(c.n(a).host)
		}
	}
}

// ensureFollowers makes sure that none of the given agents is the leader.
func (c *cluster) ensureFollowers(numbers ...int) {
	c.t.Helper()
	testaid.Await(c.t, waitMost, func() error {
		leader := c.ask(c.n(1)).Leader
		if leader == "" {
			return errors.New("there is no leader")
		}
		for _, number := range numbers {
			if a := c.n(number); a.name == leader {
				a.stop() // it hands over
				a.start()
				return errors.New(leader + " leads")
			}
		}
		return nil
	})
}

// edit runs awa-agent on the monitor, with the cluster's key, at an agent.
func (c *cluster) edit(at *agent, args ...string) {
	c.t.Helper()
	args = append(args, "--agent", at.host.addr, "--key-file", c.clusterKey())
	if out, err := c.monitor.command(program.Path("awa-agent"), args...).CombinedOutput(); err != nil {
		c.t.Fatalf("awa-agent %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// answer is the output of check_awa -o json, plus details of the run.
type answer struct {
	State    int          `json:"state"`
	Text     string       `json:"text"`
	Agent    string       `json:"agent"` // whose view it is
	Isolated bool         `json:"isolated"`
	Leader   string       `json:"leader"`
	Voters   []string     `json:"voters"`
	Nodes    []nodeAnswer `json:"nodes"`
	LossMax  *float64     `json:"loss_max_percent"`
	Health   []struct {
		Code  string `json:"code"`
		Agent string `json:"agent"`
		Peer  string `json:"peer"` // the other end of a lossy path
		State int    `json:"state"`
		Text  string `json:"text"`
	} `json:"health"`
	Mesh *struct {
		Nobody []string `json:"nobody_sees"`
		Rows   []struct {
			Agents []string `json:"agents"`
			Blind  []string `json:"do_not_see"`
		} `json:"rows"`
	} `json:"mesh"`

	took time.Duration // check_awa's run time
}

// codes returns the text of the health codes.
func (a answer) codes() string {
	var all []string
	for _, h := range a.Health {
		all = append(all, h.Text)
	}
	return strings.Join(all, ", ")
}

// nodeAnswer is what check_awa says of a node.
type nodeAnswer struct {
	Name        string  `json:"name"`
	Host        string  `json:"host"`
	Verdict     string  `json:"verdict"`
	Problem     bool    `json:"problem"`
	Cause       string  `json:"cause"`
	Maintenance string  `json:"maintenance"`
	Stage       string  `json:"stage"`
	Error       string  `json:"error"`
	RTT         float64 `json:"rtt_s"`
	AnswerTime  float64 `json:"answer_time_s"`
	Skew        float64 `json:"skew_s"`
	Age         float64 `json:"age_s"`
	Flapping    int     `json:"flapping"`
	Loss        struct {
		Percent float64 `json:"percent"`
		Paths   []struct {
			Percent float64 `json:"percent"`
		} `json:"paths"`
	} `json:"loss"`
}

// ask runs check_awa on the monitor. It uses the first of the agents that
// answers.
func (c *cluster) ask(agents ...*agent) answer {
	c.t.Helper()
	return c.askWith(nil, agents...)
}

// askWith is ask with more arguments.
func (c *cluster) askWith(args []string, agents ...*agent) answer {
	c.t.Helper()
	got, err := c.check(args, agents...)
	testaid.NoError(c.t, err)
	return got
}

// check is like askWith, but safe to call from any goroutine.
func (c *cluster) check(args []string, agents ...*agent) (answer, error) {
	// Repeated faults make nodes flap. That warning outlasts a test, and would hide a false OK.
	args = append([]string{"-o", "json", "-k", c.checkKey(), "--health", "FLAPPING=ok"}, args...)
	for _, a := range agents {
		args = append(args, "-H", a.host.addr)
	}
	cmd := c.monitor.command(program.Path("check_awa"), args...)
	begin := time.Now()
	out, err := cmd.Output()
	got := answer{took: time.Since(begin)}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return got, err
	}
	if err := json.Unmarshal(out, &got); err != nil {
		return got, fmt.Errorf("check_awa %v: %w: %q", args, err, out)
	}
	if code := cmd.ProcessState.ExitCode(); code != got.State {
		return got, fmt.Errorf("check_awa %v exits with %d and says %d", args, code, got.State)
	}
	return got, nil
}

// awaitAnswer waits until a started agent answers, which on a busy disk can be seconds after it listens.
func (c *cluster) awaitAnswer(at *agent) {
	c.t.Helper()
	testaid.Await(c.t, waitMost, func() error {
		if got := c.ask(at); got.Agent != at.name {
			return fmt.Errorf("asked %s: %s", at.name, got.Text)
		}
		return nil
	})
}

// awaitAll waits until an agent sees all five online and check_awa has no
// alarm, and returns how long that took.
func (c *cluster) awaitAll(at *agent) time.Duration {
	c.t.Helper()
	begin := time.Now()
	testaid.Await(c.t, waitMost, func() error {
		got := c.ask(at)
		if got.State != 0 || len(got.Nodes) != 5 {
			return fmt.Errorf("asked %s: %d, %s", at.name, got.State, got.Text)
		}
		return nil
	})
	return time.Since(begin)
}

// logBook collects an agent's log across restarts.
type logBook struct {
	testaid.Log
	expected bool // ERROR lines are expected
}

func (l *logBook) len() int { return len(l.String()) }

// tail returns the last lines.
func (l *logBook) tail() string {
	lines := strings.SplitAfter(l.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-6):], "")
}

// sighting is a log entry about a node that is no longer online.
type sighting struct {
	Time                           time.Time
	Level, Node, Stage, Msg, Error string
	Stopped                        string // why its agent has said goodbye
	SeenBy                         string `json:"seen_by"`
}

// sightings returns the sightings after an offset in the log, in order.
func (l *logBook) sightings(from int) []sighting {
	var all []sighting
	for line := range strings.Lines(l.String()[from:]) {
		var s sighting
		if json.Unmarshal([]byte(line), &s) == nil && s.Level == "WARN" && s.Node != "" && s.Stage != "" {
			all = append(all, s)
		}
	}
	return all
}

// check fails the test if the log contains anything forbidden. After a failure it saves the log to
// a file, because five agents' logs would bury the cause.
func (l *logBook) check(t *testing.T, name string) {
	text := l.String()
	for line := range strings.Lines(text) {
		if strings.Contains(line, "panic") || strings.Contains(line, "fatal error") ||
			!l.expected && strings.Contains(line, `"level":"ERROR"`) {
			t.Errorf("the log of agent %s holds %s", name, line)
			break
		}
	}
	if !t.Failed() {
		return
	}
	f, err := os.CreateTemp("", "awa-"+strings.ReplaceAll(t.Name(), "/", "-")+"-"+name+"-*.log")
	if err == nil {
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Errorf("the log of agent %s is lost: %v", name, err)
		return
	}
	t.Logf("the log of agent %s is in %s", name, f.Name())
}

// newSmallCluster prepares agents on separate hosts, without starting them.
func newSmallCluster(t *testing.T, size int) *cluster {
	t.Helper()
	c := &cluster{t: t, net: newNetwork(t), dir: t.TempDir()}
	c.monitor = c.net.addHost("monitor", 100)
	c.newKey(filepath.Base(c.clusterKey()))
	must(t, program.Path("awa-agent"), "key", "new-check", "--key-file", c.clusterKey(), c.checkKey())
	for i := 1; i <= size; i++ {
		h := c.net.addHost(fmt.Sprintf("h%d", i), i)
		c.agents = append(c.agents, c.newAgent(fmt.Sprintf("n%d", i), h, h.addr))
	}
	return c
}

// startAll starts the agents, the first as the founder, and waits until each is on the list.
func (c *cluster) startAll() {
	c.t.Helper()
	for i, a := range c.agents {
		if i == 0 {
			a.start("--first")
		} else {
			a.start("--join", c.n(1).host.addr)
		}
	}
	testaid.Await(c.t, waitMost, func() error {
		if got := c.ask(c.n(1)); len(got.Nodes) != len(c.agents) {
			return fmt.Errorf("%d nodes are on the list: %s", len(got.Nodes), got.Text)
		}
		return nil
	})
}

// awaitVoters waits until n agents vote.
func (c *cluster) awaitVoters(n int, most time.Duration) {
	c.t.Helper()
	testaid.Await(c.t, most, func() error {
		if got := c.ask(c.agents...); len(got.Voters) != n || got.Leader == "" {
			return fmt.Errorf("the leader is %q, the voters are %v: %s", got.Leader, got.Voters, got.Text)
		}
		return nil
	})
}

// awaitEdit waits until an agent accepts an edit, and returns how long that took.
func (c *cluster) awaitEdit(at *agent, name string) time.Duration {
	c.t.Helper()
	began := time.Now()
	testaid.Await(c.t, voterMost, func() error {
		out, err := c.monitor.command(program.Path("awa-agent"), "node", "add", name, "127.0.0.1", "1",
			"--agent", at.host.addr, "--key-file", c.clusterKey()).CombinedOutput()
		if err != nil && !strings.Contains(string(out), "is taken") {
			return fmt.Errorf("%s: %s", at.name, out)
		}
		return nil
	})
	return time.Since(began)
}
