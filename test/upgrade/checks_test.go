//go:build system

package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// firstWithChecks is the first release that has local checks.
const firstWithChecks = "bbdfedb"

// checkCommands are local checks that succeed, by name.
var checkCommands = map[string]struct {
	command any
	text    string // its output
	except  string // a release that refuses it, or gives it a meaning that a later release has changed
}{
	"plain":  {command: `echo -w 10% a#b`, text: "-w 10% a#b"},
	"quotes": {command: `printf [%s] 'a; $b' "c d" e\ f ''`, text: "[a; $b][c d][e f][]"},
	"shell":  {command: `sh -c 'echo $((1 + 2)) | cat'`, text: "3"},
	"url":    {command: `echo ?a=[1] ^a$`, text: "?a=[1] ^a$"},
	"args":   {command: map[string]any{"args": []string{"echo", "$a", "/*", "#"}}, text: "$a /* #"},

	"inner-shell":     {`sh -c "test $(echo 3) -lt 100 && echo short"`, "short", "ed740e50"},
	"inner-backticks": {"sh -c \"echo `echo 3`\"", "3", "ed740e50"},
	"password":        {`echo -p "s3cr$t"`, "-p s3cr$t", "ed740e50"},
	"instance":        {`echo MSSQL$EXPRESS ${a} $'b'`, "MSSQL$EXPRESS ${a} $b", "ed740e50"},
	"substitution":    {"printf [%s] $(a; 'b') `c d`", "[$(a; 'b')][`c d`]", "ed740e50"},
	"dollar-in-url":   {`echo localhost?$top=1 "$HOME"`, "localhost?$top=1 $HOME", "ed740e50"},
	"lines":           {"echo a\n  b", "a b", "ed740e50"},

	"comment":   {`echo a # b`, "a", "bbdfedb"},
	"wildcard":  {`echo /dev/nul?`, "/dev/null", "bbdfedb"},
	"backslash": {`printf %s "a\sb"`, `a\sb`, "bbdfedb"},
}

// TestChecks runs the same commands with a release and then with today's agent.
func TestChecks(t *testing.T) {
	t.Parallel()
	commands := map[string]any{}
	for name, check := range checkCommands {
		commands[name] = check.command
	}
	config, err := json.Marshal(commands)
	testaid.NoError(t, err)
	forCommits(t, releases.Since(firstWithChecks), func(t *testing.T, commit string) {
		c := newCluster(t, commit, "", 1)
		a := c.agents[0]
		a.Args = append(a.Args, "--checks", string(config))
		a.Start()
		c.awaitCheckCommands(commit)
		c.upgradeAll()
		c.awaitCheckCommands("today's agent")
	})
}

// awaitCheckCommands waits until the only agent reports the output of each command that works in its version.
func (c *cluster) awaitCheckCommands(version string) {
	c.t.Helper()
	testaid.Await(c.t, 20*time.Second, func() error {
		r := run(c.t, c.check, "-H", c.agents[0].Addr(), "-k", c.key, "-o", "json")
		var status struct {
			Nodes []struct{ Checks []awa.CheckResult }
		}
		if err := json.Unmarshal([]byte(r.Out), &status); err != nil || len(status.Nodes) != 1 {
			return fmt.Errorf("check_awa at %s gives %+v, want one node", version, r)
		}
		got := status.Nodes[0].Checks
		for name, check := range checkCommands {
			want := awa.CheckResult{Name: name, State: awa.CheckOK, Text: check.text}
			if check.except != version && !slices.Contains(got, want) {
				return fmt.Errorf("%s reports %+v, want %+v for %q", version, got, want, check.command)
			}
		}
		return nil
	})
}
