//go:build system

package upgrade

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// envSeed is the seed of the first repetition. Default: a new one.
const envSeed = "AWA_TEST_SEED"

// TestRolling upgrades three running agents of the last release one at a time.
func TestRolling(t *testing.T) {
	t.Parallel()
	for place, name := range []string{"leader first", "leader between", "leader last"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rollingUpgrade(t, place, rand.New(rand.NewPCG(0, 0)), 0)
		})
	}
}

// TestRolling_again repeats TestRolling AWA_TEST_SEEDS times in random orders, with pauses of up to 3 s.
func TestRolling_again(t *testing.T) {
	t.Parallel()
	times, seed := uint64(testaid.Seeds(t, 0)), envNumber(t, envSeed, rand.Uint64N(1_000_000))
	for last := seed + times; seed < last; seed++ {
		t.Run(fmt.Sprint(envSeed, "=", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			rollingUpgrade(t, random.IntN(3), random, 3*time.Second)
		})
	}
}

// envNumber returns the value of an environment variable, or usual if it is unset.
func envNumber(t *testing.T, variable string, usual uint64) uint64 {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return usual
	}
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		t.Fatalf("%s: %v, want a number", variable, err)
	}
	return n
}

// rollingUpgrade upgrades a cluster's agents, the leader after leaderAt others, while all agents take edits
// and both versions of check_awa poll them. It waits up to pause before stopping each agent. One
// cluster in three has a key. Their channel must hear nothing of it.
func rollingUpgrade(t *testing.T, leaderAt int, random *rand.Rand, pause time.Duration) {
	key := ""
	if leaderAt == 1 {
		key = program.NewKey(t)
	}
	in := newInbox(t) // first, so that it outlives the agents
	c := newCluster(t, releases.Last, key, 3)
	for _, a := range c.agents {
		a.Args = append(a.Args, "--notify-url", in.url)
	}
	c.start(3)
	leader := c.ask(c.check, c.agents[0]).Leader
	order := slices.DeleteFunc(slices.Clone(c.agents), func(a *program.Agent) bool { return a.Name == leader })
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	i := slices.IndexFunc(c.agents, func(a *program.Agent) bool { return a.Name == leader })
	order = slices.Insert(order, leaderAt, c.agents[i])

	var editors []*editor
	for _, a := range c.agents {
		editors = append(editors, &editor{c: c, at: a, made: map[string]string{}})
	}
	w := c.watch()
	for step, a := range order {
		for _, e := range editors {
			e.edit()
		}
		<-time.After(time.Duration(random.Int64N(int64(pause) + 1)))
		c.t.Logf("upgrade %s, %s was the leader at first", a.Name, leader)
		w.excuse(a)
		write(c.t, filepath.Join(a.Dir, "cluster_info.json"), `{"labels":{"rack":"`+a.Name+`"}}`)
		editWhile(editors, a, func() { c.upgrade(a) })
		c.awaitHealthy(a)
		w.excuse(nil)
		if step == 0 {
			c.run(program.Path("awa-agent"), a, "cluster", "name", "prod")
		}
	}
	for _, e := range editors {
		e.edit()
	}
	w.end()
	c.checkAgreement(editors)
	if got := in.texts.String(); got != "" {
		t.Errorf("the upgrade has caused messages:\n%s", got)
	}
}

// awaitHealthy waits after upgrading an agent, as docs/install.md describes.
func (c *cluster) awaitHealthy(a *program.Agent) {
	c.t.Helper()
	r := run(c.t, program.Path("check_awa"), "-H", a.Addr(), "-k", c.key, "-t", "20", "--exclude", "x*",
		"--wait", "50s", "--health", "LAST_MAJORITY=warning")
	if r.Code != 0 {
		c.t.Fatalf("after the upgrade of %s: %s", a.Name, r.Out)
	}
}

// checkAgreement checks that all agents have the same list, with all of the editors' edits, and know the
// cluster name.
func (c *cluster) checkAgreement(editors []*editor) {
	c.t.Helper()
	today := program.Path("awa-agent")
	c.awaitOK(program.Path("check_awa"), 3)
	c.awaitOK(c.check, 3)
	c.awaitSameLength(c.agents...)
	want := c.read(today, c.agents[0])
	for _, a := range c.agents {
		wantSameList(c.t, "today's awa-agent at "+a.Name, c.read(today, a), want)
		wantSameList(c.t, "the released awa-agent at "+a.Name, c.read(c.agent, a), want)
		if name := c.ask(program.Path("check_awa"), a).Name; name != "prod" {
			c.t.Errorf("the cluster is %q for %s", name, a.Name)
		}
	}
	made := map[string]string{}
	for _, n := range want.nodes {
		made[fmt.Sprint(n["name"])] = fmt.Sprint(n["labels"], n["reason"])
	}
	for _, e := range editors {
		e.made[e.at.Name] = fmt.Sprint(map[string]string{"rack": e.at.Name}, nil)
		for name, node := range e.made {
			if made[name] != node {
				c.t.Errorf("node %s is %q, and %q was acknowledged at %s", name, made[name], node, e.at.Name)
			}
			delete(made, name)
		}
	}
	if len(made) > 0 {
		c.t.Errorf("nodes that were removed, or never made: %v", made)
	}
}
