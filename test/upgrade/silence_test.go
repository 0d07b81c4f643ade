//go:build system

package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// lastWithoutSilences is the last release that can't silence one problem.
const lastWithoutSilences = "7b5b806e"

// firstWithSilences is the release after it.
const firstWithSilences = "54dbc564"

// silenceReason is the reason of the silences in these tests.
const silenceReason = "disk ordered"

// raidCluster is a cluster of three agents, one of which has the local check raid.
type raidCluster struct {
	*cluster
	in                  *inbox
	leader, sick, newer *program.Agent // only newer starts with today's program
	degraded            string         // the check warns once this file exists
	entry               any            // the silence, as the node list has it
}

// TestSilence silences a local check while a release leads, and runs on the check's server. The release must keep the
// silence, and must hide nothing because of it.
func TestSilence(t *testing.T) {
	t.Parallel()
	forCommits(t, []string{lastWithoutSilences}, func(t *testing.T, commit string) {
		c := newRAIDCluster(t, commit)
		c.start(3)
		warning := c.silence()
		for _, a := range c.agents {
			if isNamed := strings.Contains(warning, a.Name); isNamed == c.upgraded(a) {
				t.Errorf("the command warns %q, want it to name the older agents and no others", warning)
			}
		}
		write(t, c.degraded, "")
		c.awaitOnlyReleaseRings()
		c.awaitText(say.Check("raid", awa.CheckWarning).Headline(c.sick.Name))

		c.editWithRelease()
		c.readWithRelease()
		c.dieAndReturn()

		c.upgrade(c.sick)
		c.awaitHealthy(c.sick)
		c.upgrade(c.leader)
		c.awaitOnlyReleaseRings()
		c.awaitText(silenceReason)
		c.run(program.Path("awa-agent"), c.newer, "node", "maintain", c.sick.Name, "--only", "raid", "--off")
		if warning := c.silence(); warning != "" {
			t.Errorf("the command warns %q after the upgrade, want nothing", warning)
		}
		c.goBack()
	})
}

func newRAIDCluster(t *testing.T, commit string) *raidCluster {
	t.Helper()
	c := &raidCluster{degraded: filepath.Join(t.TempDir(), "degraded")}
	c.cluster, c.in = newNotifyingCluster(t, commit, 3)
	c.leader, c.sick, c.newer = c.agents[0], c.agents[1], c.agents[2]
	c.newer.Change = nil
	checks := fmt.Sprintf(`{"raid": {"args": ["test", "!", "-e", %q], "interval": "1s"}}`, c.degraded)
	c.sick.Args = append(c.sick.Args, "--checks", checks)
	return c
}

// silence silences the check with today's command, and returns the command's warnings.
func (c *raidCluster) silence() (warnings string) {
	c.t.Helper()
	r := program.Run(c.t, "awa-agent", "node", "maintain", c.sick.Name, "--only", "raid", "--for", "7d",
		"--reason", silenceReason, "--agent", c.newer.Addr(), "--key-file", c.key)
	if r.Code != 0 {
		c.t.Fatalf("node maintain --only was refused: %+v", r)
	}
	c.awaitSameLength(c.agents...)
	if c.entry = c.sickNode(c.newer)[awa.KeySilenced]; c.entry == nil {
		c.t.Fatalf("the node is %v, want a silence", c.sickNode(c.newer))
	}
	return r.Errors
}

// sickNode returns the check's node from an agent's list, as the released awa-agent prints it.
func (c *raidCluster) sickNode(at *program.Agent) map[string]any {
	c.t.Helper()
	nodes := c.read(c.agent, at).nodes
	i := slices.IndexFunc(nodes, func(n map[string]any) bool { return n["name"] == c.sick.Name })
	if i < 0 {
		c.t.Fatalf("the list of %s lacks %s: %v", at.Name, c.sick.Name, nodes)
	}
	return nodes[i]
}

// wantEntry fails the test unless all agents still list the silence.
func (c *raidCluster) wantEntry(after string) {
	c.t.Helper()
	c.awaitSameLength(c.agents...)
	for _, a := range c.agents {
		if got := c.sickNode(a)[awa.KeySilenced]; !reflect.DeepEqual(got, c.entry) {
			c.t.Fatalf("after %s, %s lists the silence %v, want %v", after, a.Name, got, c.entry)
		}
	}
}

// awaitOnlyReleaseRings waits until the check is silenced where both the agent and check_awa are today's, and warns
// everywhere else.
func (c *raidCluster) awaitOnlyReleaseRings() {
	c.t.Helper()
	today := program.Path("check_awa")
	for _, a := range c.agents {
		c.awaitState(c.check, a, 1, string(diagnosis.CheckFails))
		if c.upgraded(a) {
			c.awaitState(today, a, 0, "")
			c.awaitView(today, a, silenceReason)
		} else {
			c.awaitState(today, a, 1, string(diagnosis.CheckFails))
		}
	}
}

// awaitState waits until a check_awa has a state at an agent. Its worst finding must have the cause, unless that is "".
func (c *raidCluster) awaitState(check string, at *program.Agent, state int, cause string) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		r := run(c.t, check, "-H", at.Addr(), "-k", c.key, "-t", "20", "-o", "json")
		var status struct{ Findings []struct{ Cause string } }
		err := json.Unmarshal([]byte(r.Out), &status)
		hasCause := cause == "" || len(status.Findings) > 0 && status.Findings[0].Cause == cause
		if err != nil || r.Code != state || !hasCause {
			return fmt.Errorf("%s at %s gives %+v, want the state %d and the cause %q", check, at.Name, r, state, cause)
		}
		return nil
	})
}

// awaitText waits until the notify URL has received a text.
func (c *raidCluster) awaitText(text string) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		if !strings.Contains(c.in.texts.String(), text) {
			return fmt.Errorf("the URL didn't get %q, only:\n%s", text, &c.in.texts)
		}
		return nil
	})
}

// editWithRelease has the release change the silenced node, by command and by the registration of its own agent.
func (c *raidCluster) editWithRelease() {
	c.t.Helper()
	name := c.sick.Name
	for _, args := range [][]string{
		{"node", "set", name, "--label", "role=db"},
		{"node", "maintain", name, "--for", "1h", "--reason", "patching"},
		{"node", "maintain", name, "--off"},
	} {
		c.run(c.agent, c.leader, args...)
		c.wantEntry(strings.Join(args, " "))
	}

	c.stop(c.sick)
	c.sick.SetAddr(testaid.FreeAddr(c.t)) // so that it must register again
	before := c.sickNode(c.leader)["port"]
	c.sick.Start()
	testaid.Await(c.t, time.Minute, func() error {
		if n := c.sickNode(c.leader); n["port"] == before {
			return fmt.Errorf("the node is %v, want its new port", n)
		}
		return nil
	})
	c.wantEntry("its registration")
	c.awaitOnlyReleaseRings()
	if leader := c.ask(c.check, c.leader).Leader; leader != c.leader.Name {
		c.t.Errorf("%s leads, want the release on %s", leader, c.leader.Name)
	}
}

// readWithRelease runs the released commands that show the silenced node, at each agent.
func (c *raidCluster) readWithRelease() {
	c.t.Helper()
	for _, a := range c.agents {
		for _, args := range [][]string{{"node", "list"}, {"changes"}, {"events"}} {
			if out, err := c.try(c.agent, a, args...); err != nil || !strings.Contains(out, c.sick.Name) {
				c.t.Errorf("%q at %s prints %q (%v), want %s in it", args, a.Name, out, err, c.sick.Name)
			}
		}
	}
}

// dieAndReturn kills the silenced node's agent, which both versions must report, and starts it again.
func (c *raidCluster) dieAndReturn() {
	c.t.Helper()
	c.sick.Kill()
	for _, a := range []*program.Agent{c.leader, c.newer} {
		c.awaitVerdict(a, c.sick.Name, "offline")
		c.awaitState(c.check, a, 2, "")
		c.awaitState(program.Path("check_awa"), a, 2, "")
	}
	c.in.await(c.sick.Name, alarm())
	c.sick.Start()
	c.in.await(c.sick.Name, recovery())
	c.wantEntry("its death")
}

// goBack starts the release on a data directory that has the events of a silence.
func (c *raidCluster) goBack() {
	c.t.Helper()
	var want []storedEvent
	testaid.Await(c.t, time.Minute, func() error {
		want = c.events(program.Path("awa-agent"), c.newer)
		for _, kind := range []awa.EventKind{awa.EventSilenced, awa.EventSilenceEnded} {
			if !slices.ContainsFunc(want, func(e storedEvent) bool { return e.Event == string(kind) }) {
				return fmt.Errorf("the events are %+v, want %s among them", want, kind)
			}
		}
		return nil
	})
	c.downgradeInPlace(c.newer)
	c.awaitOnlyReleaseRings()
	c.wantEntry("the downgrade")
	c.readWithRelease()
	if got := c.events(c.agent, c.newer); len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		c.t.Errorf("the events are\n%+v, want them to start with\n%+v", got, want)
	}
}

// TestSilence_storedByARelease has a release silence a check and a full file system. Today's agent must obey both as they
// are, and the release must obey the silences that today's command stores.
func TestSilence_storedByARelease(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since(firstWithSilences), func(t *testing.T, commit string) {
		c := &raidCluster{cluster: newCluster(t, commit, "", 1)}
		c.sick = c.agents[0]
		a, today, todaysCheck := c.sick, program.Path("awa-agent"), program.Path("check_awa")
		a.Args = append(a.Args, "--checks", `{"raid": {"args": ["false"], "interval": "1s", "attempts": 1}}`)
		use := withFullVolume(t, a)
		silence := func(agent string) {
			c.run(agent, a, "node", "maintain", a.Name, "--only", "raid,FILESYSTEM_FULL", "--for", "7d", "--reason", silenceReason)
			c.entry = c.sickNode(a)[awa.KeySilenced]
		}
		awaitSilenced := func(check string) {
			c.awaitState(check, a, 0, "")
			c.awaitView(check, a, "raid is silenced")
			c.awaitView(check, a, "FILESYSTEM_FULL is silenced")
		}

		use(c.agent)
		a.Start()
		c.awaitVerdict(a, a.Name, "online")
		c.awaitView(c.check, a, "raid")
		silence(c.agent)
		if stored := fmt.Sprint(c.entry); !strings.Contains(stored, fullVolume+" has no space left") {
			t.Fatalf("the release has stored %s, want the file system in it", stored)
		}

		c.stop(a)
		use(today)
		a.Start()
		awaitSilenced(todaysCheck)
		c.wantEntry("the upgrade")

		silence(today)
		c.awaitView(todaysCheck, a, "until it is over")
		awaitSilenced(c.check)
		c.stop(a)
		use(c.agent)
		a.Start()
		awaitSilenced(c.check)
		c.wantEntry("the downgrade")
	})
}

// fullVolume is the mount point of withFullVolume.
const fullVolume = "/var/lib/full"

// withFullVolume runs an agent with private mounts and a full system volume. Its data directory appears in the usual place,
// because only an installed agent looks at the volumes. use sets the program of its next starts.
func withFullVolume(t *testing.T, a *program.Agent) (use func(path string)) {
	t.Helper()
	const size = 1 << 20
	volume := filepath.Join(t.TempDir(), "volume")
	mountTmpfs(t, volume, size)
	if err := os.WriteFile(filepath.Join(volume, "filler"), make([]byte, 2*size), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the volume: %v, want ENOSPC", err)
	}
	testaid.NoError(t, os.MkdirAll(a.Data(), 0o700))
	a.Args = append(a.Args, "--data-dir", awa.DataDir)
	const script = `mount -t tmpfs tmpfs /var/lib; mkdir "$2" "$4"; mount --bind "$1" "$2"; mount --move "$3" "$4"
		shift 4; exec "$@"`
	return func(path string) {
		a.Change = func(cmd *exec.Cmd) {
			wrapper := []string{"unshare", "--mount", "sh", "-ec", script, "sh", a.Data(), awa.DataDir, volume, fullVolume, path}
			cmd.Args = slices.Concat(wrapper, cmd.Args[1:])
			cmd.Path, cmd.Err = exec.LookPath(wrapper[0])
		}
	}
}
