package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// paste returns the output of shell commands in the agent's directory, with the exit code.
func (a hereAgent) paste(script string) string {
	cmd := exec.CommandContext(a.t.Context(), "sh", "-ec", script)
	cmd.Dir = a.dir
	cmd.Env = program.Environment("PATH=" + filepath.Dir(program.Path("awa-agent")) + ":" + os.Getenv("PATH"))
	return rig.OutputOf(a.t, cmd)
}

func TestCheck_fromAddToRemove(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var got testaid.Log
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(&got, r.Body) }))
	t.Cleanup(chat.Close) // after the agent has ended
	a := startHere(t)
	rig.WantText(t, a.run("notify add generic+"+chat.URL), "exit 0")
	before := a.config()
	list := func() string { return a.run("check list") }

	rig.WantText(t, a.run("check add raid true"), "Added.*Reloaded.*The check raid is ok exit 0")
	rig.AwaitText(t, list, "raid ok web1 .* raid true")
	rig.WantText(t, a.paste(`awa-agent check add raid --attempts 1 "sh -c 'exit 2'"`), "Replaced", "is critical", "exit 0")
	rig.WantText(t, list(), "!raid ok")
	rig.AwaitText(t, got.String, say.Check("raid", awa.CheckCritical).Headline("web1"))

	rig.WantText(t, a.run("check remove raid"), "Removed.*Reloaded.* exit 0")
	rig.WantText(t, a.paste("check_awa"), "AWA OK")
	rig.AwaitText(t, got.String, say.CheckRemoved("raid", "web1"))
	if after := a.config(); after != before {
		t.Errorf("the file was\n%s\nand is\n%s", before, after)
	}

	rig.WantText(t, a.run("check add deleted true"), "exit 0")
	path := filepath.Join(a.dir, awa.ConfigName)
	rig.Write(t, path, strings.Replace(rig.FileText(t, path), `"deleted": "true"`, "", 1))
	rig.WantText(t, a.run("check remove deleted"), "Reloaded.* exit 0")
	rig.WantText(t, list(), "No local check")
}

// A reload keeps all checks if a mistake may have cost any of them.
func TestCheckRemove_withAMistake(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := startHere(t)
	rig.WantText(t, a.run("check add raid true"), "exit 0")
	path := filepath.Join(a.dir, awa.ConfigName)
	good := rig.FileText(t, path)
	for _, test := range []struct{ before, mistake, want string }{
		{`"raid"`, `"// why": "note", `, "nothing was changed.* correct or delete .* entry 1.* exit 1"},
		{`"checks"`, `"chekcs": {}, `, "nothing was changed.* correct or delete .* chekcs .* exit 1"},
		{`"raid"`, `"other": "a | b", `, "Removed.*Reloaded.* exit 0"},
	} {
		rig.Write(t, path, strings.Replace(good, test.before, test.mistake+test.before, 1))
		rig.WantText(t, a.run("check remove raid"), test.want)
	}
}

// An agent ignores the checks in its file if a flag sets them.
func TestCheckAdd_agentDoesNotApplyIt(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := startHere(t)
	rig.WantText(t, a.paste(`$(awa-agent stop 2>&1 | grep -o 'kill [0-9]*')`), "exit 0")
	rig.AwaitText(t, func() string { return a.run("stop") }, "isn't running")
	agent := exec.Command(program.Path("awa-agent"), "run", "--checks", `{"fixed": "true"}`)
	agent.Dir = a.dir
	agent.Env = program.Environment()
	rig.StartServer(t, agent)
	rig.AwaitText(t, func() string { return a.run("check list") }, "fixed ok")
	testaid.NoError(t, os.Chmod(filepath.Join(a.dir, awa.ConfigName), 0o644))
	before := a.config()
	rig.WantText(t, a.run("check add more true"), "nothing was changed, because .* hasn't applied the change.* exit 1")
	if after := a.config(); after != before {
		t.Errorf("the file was\n%s\nand is\n%s", before, after)
	}
}

// TestDebian_checkAdd runs the guide's check of a unit.
func TestCheckAdd_guide(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	if _, err := os.Stat("/usr/lib/nagios/plugins/check_disk"); err != nil {
		testaid.Skip(t, "the plugins are not installed: test/install-debian.sh monitoring-plugins-basic")
	}
	disk, _, _ := strings.Cut(rig.Documents(t)["docs/daily-use.md"].CodeOf("Check disks and services too")[0], "\n")
	rig.WantText(t, startHere(t).paste(disk), `The check disk is \w+: DISK \w+ - free space`)
}

// The quotes of the guide's loop survive ssh, which joins its arguments and gives them to a second shell.
func TestCheckAdd_guideLoop(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	a := startHere(t)
	blocks := rig.Documents(t)["docs/daily-use.md"].CodeOf("Check disks and services too")
	loop := strings.Replace(blocks[len(blocks)-1], "systemctl", "echo", 1)
	rig.WantText(t, a.paste(`ssh() { shift; sh -c "$*"; }; `+loop), `(?s)(The check web is ok: is-active nginx\n.*){3}exit 0`)
}
