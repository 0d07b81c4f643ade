//go:build system

package terminal

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// offer is what a shell offers at the end of a command line.
type offer struct {
	line string
	all  []string // if set, exactly these
	some []string // these among others
	none []string // none of these
}

// offers lists the completions expected from every shell. The working directory contains the file
// a.key and the directory keys, and db9 is a known host.
var offers = []offer{
	{line: "awa-agent ", all: []string{"init", "join", "run", "key", "node", "cluster",
		"changes", "check", "events", "notify", "path", "backup", "restore", "doctor", "recover"}},
	{line: "awa-agent re", all: []string{"restore", "recover"}},
	{line: "awa-agent node ", all: []string{"list", "add", "import", "set", "remove", "maintain"}},
	{line: "awa-agent key new-", all: []string{"new-check"}},
	{line: "awa-agent node list --a", all: []string{"--agent"}},
	{line: "awa-agent node list --key-file a.key -o ", all: []string{"table", "json", "csv", "icinga2", "nagios"}},
	{line: "awa-agent node maintain --o", all: []string{"--off", "--offline", "--only", "--output"}},
	{line: "awa-agent node maintain --f", all: []string{"--for"}},
	{line: "awa-agent node maintain --key-file a.key --f", all: []string{"--for"}},
	{line: "awa-agent node maintain --agent web1 --f", all: []string{"--for"}},
	{line: "awa-agent node maintain --agent web1:25483 --f", all: []string{"--for"}},
	{line: "awa-agent run --log-level ", all: []string{"debug", "info", "warn", "error"}},
	{line: "awa-agent run --log-format=j", all: []string{"json"}},
	{line: "awa-agent run --key-file ", all: []string{"a.key", "keys"}},
	{line: "awa-agent run --data-dir ", all: []string{"keys"}},
	{line: "awa-agent run --join ", some: []string{"db9"}, none: []string{"a.key"}},
	{line: "awa-agent run ", none: []string{"a.key", "node"}},
	{line: "awa-agent key cert --role member --o", all: []string{"--out"}},
	{line: "awa-agent backup ", all: []string{"a.key", "keys"}},
	{line: "awa-agent node add db1 ", some: []string{"db9"}, none: []string{"a.key"}},
	{line: "awa-agent node add ", none: []string{"db9", "a.key"}},
	{line: "awa-agent node remove ", all: []string{"n1", "spare7"}},
	{line: "awa-agent node maintain --for 2h n1 s", all: []string{"spare7"}},
	{line: "awa-agent node set s", all: []string{"spare7"}},
	{line: "awa-agent events --node ", all: []string{"n1", "spare7"}},
	{line: "check_awa --node s", all: []string{"spare7"}},
	{line: "check_awa -o ", all: []string{"nagios", "table", "influx", "json", "names"}},
	{line: "check_awa -v -o t", all: []string{"table"}},
	{line: "check_awa --no-answer-state ", all: []string{"ok", "warning", "critical", "unknown"}},
	{line: "check_awa --perfdata=", all: []string{"cluster", "fixed", "nodes"}},
	{line: "check_awa --unr", all: []string{"--unreachable-warning", "--unreachable-critical"}},
	{line: "check_awa -k ", all: []string{"a.key", "keys"}},
	{line: "check_awa -H ", some: []string{"db9"}, none: []string{"a.key"}},
	{line: "check_awa -w ", none: []string{"a.key", "db9"}},
	{line: "check_awa ", none: []string{"a.key", "db9"}},
}

// check compares a shell's completions with the expected ones.
func (o offer) check(t *testing.T, offered []string) {
	t.Helper()
	for i := range offered { // strip --flag= and a directory's slash, which not every shell shows
		_, value, ok := strings.Cut(offered[i], "=")
		if ok && strings.Contains(o.line, "=") {
			offered[i] = value
		}
		offered[i] = strings.TrimSuffix(offered[i], "/")
	}
	slices.Sort(offered)
	offered = slices.Compact(offered)
	if all := slices.Sorted(slices.Values(o.all)); len(all) > 0 && !slices.Equal(offered, all) {
		t.Errorf("%q: offered are %q, want %q", o.line, offered, all)
	}
	for _, want := range o.some {
		if !slices.Contains(offered, want) {
			t.Errorf("%q: offered are %q without %s", o.line, offered, want)
		}
	}
	for _, not := range o.none {
		if slices.Contains(offered, not) {
			t.Errorf("%q: offered are %q", o.line, offered)
		}
	}
}

// completionAgent starts an agent whose list has n1 and spare7, and returns the environment in
// which the shells find it.
func completionAgent(t *testing.T) []string {
	t.Helper()
	a := rig.StartAlone(t, "--my-name", "n1")
	a.MustRun("node add spare7 127.0.0.7")
	return []string{"AWA_AGENT=" + a.Addr(), "PATH=" + filepath.Dir(program.Path("awa-agent")) + ":" + os.Getenv("PATH")}
}

// completionFolder creates a directory to complete in, and a home directory next to it for the rc
// file, the known hosts and the recorded completions.
func completionFolder(t *testing.T) (here, own string) {
	t.Helper()
	here, own = t.TempDir(), t.TempDir()
	testaid.NoError(t, os.WriteFile(filepath.Join(here, "a.key"), nil, 0o600))
	testaid.NoError(t, os.Mkdir(filepath.Join(here, "keys"), 0o700))
	rig.Write(t, filepath.Join(own, "hosts"), "10.0.0.9 db9\n")
	rig.Write(t, filepath.Join(own, ".ssh/known_hosts"), "db9 ssh-ed25519 AAAA\n")
	return here, own
}

// completionScript is the path of a program's script for a shell.
func completionScript(t *testing.T, program, shell string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../..", "packaging", "completions", program+"."+shell))
	testaid.NoError(t, err)
	return path
}

// typed is an rc file line that replaces a program with a function. The function saves its
// arguments in the file "offered" and prints a confirmation.
const typed = `%s() { printf '%%s\n' "$@" >'%s/offered'; printf '%%s%%s\n' OFFER ED; }` + "\n"

// TestCompletion_bash types command lines into a real bash, makes readline insert all completions
// (ESC *), and reads the resulting arguments.
func TestCompletion_bash(t *testing.T) {
	shell := testaid.Tool(t, "bash")
	here, own := completionFolder(t)
	rc := "PS1='READY> '\n"
	for _, program := range []string{"awa-agent", "check_awa"} {
		rc += fmt.Sprintf("source '%s'\n", completionScript(t, program, "bash")) + fmt.Sprintf(typed, program, own)
	}
	testaid.NoError(t, os.WriteFile(filepath.Join(own, "rc"), []byte(rc), 0o600))
	typeOffers(t, exec.CommandContext(t.Context(), shell, "--noprofile", "--rcfile", filepath.Join(own, "rc"), "-i"),
		here, own)
}

// TestCompletion_zsh does the same with a real zsh, which loads the scripts under the names that
// the package installs.
func TestCompletion_zsh(t *testing.T) {
	shell := testaid.Tool(t, "zsh")
	here, own := completionFolder(t)
	rc := "PROMPT='READY> '\nfpath=('" + own + "' $fpath)\nautoload -U compinit\ncompinit -u -D\n"
	// Emulate readline's ESC * (zshcompsys(1), _all_matches).
	rc += "zle -C all-matches complete-word _generic\nbindkey '^[*' all-matches\n" +
		"zstyle ':completion:all-matches::::' completer _all_matches _complete\nzstyle ':completion:all-matches:*' " +
		"insert true\n" +
		"zstyle ':completion:*:hosts' hosts db9\n"
	for _, program := range []string{"awa-agent", "check_awa"} {
		testaid.NoError(t, os.Symlink(completionScript(t, program, "zsh"), filepath.Join(own, "_"+program)))
		rc += fmt.Sprintf(typed, program, own)
	}
	testaid.NoError(t, os.WriteFile(filepath.Join(own, ".zshrc"), []byte(rc), 0o600))
	cmd := exec.CommandContext(t.Context(), shell, "-d", "-i")
	cmd.Env = append(os.Environ(), "ZDOTDIR="+own)
	typeOffers(t, cmd, here, own)
}

// typeOffers types each line into a shell and checks its completions.
func typeOffers(t *testing.T, cmd *exec.Cmd, here, own string) {
	t.Helper()
	term := newTerminal(t)
	term.attach(cmd)
	cmd.Dir, cmd.Stderr = here, term.far
	cmd.Env = append(cmd.Environ(), "TERM=xterm", "HOME="+own, "HISTFILE=", "HOSTFILE="+filepath.Join(own, "hosts"),
		"LC_ALL=C.UTF-8")
	cmd.Env = append(cmd.Env, completionAgent(t)...)
	testaid.NoError(t, cmd.Start())
	term.far.Close()
	for _, o := range offers {
		term.awaitText("READY> ")
		term.typeLine(o.line + "\x1b*")
		term.awaitText("OFFERED")
		b, err := os.ReadFile(filepath.Join(own, "offered"))
		testaid.NoError(t, err)
		words := strings.Fields(o.line)[1:]
		if !strings.HasSuffix(o.line, " ") { // the last word is what is completed
			words = words[:len(words)-1]
		}
		args := strings.Fields(string(b))
		if len(args) < len(words) || !slices.Equal(args[:len(words)], words) {
			t.Fatalf("%q became %q", o.line, args)
		}
		o.check(t, args[len(words):])
	}
	term.awaitText("READY> ")
	term.typeLine("exit")
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// TestCompletion_fish asks a real fish what it would offer.
func TestCompletion_fish(t *testing.T) {
	shell := testaid.Tool(t, "fish")
	here, own := completionFolder(t)
	found := completionAgent(t)
	for _, o := range offers {
		program, _, _ := strings.Cut(o.line, " ")
		cmd := exec.CommandContext(t.Context(), shell, "--no-config", "-c", `source $argv[1]; complete -C $argv[2]`,
			completionScript(t, program, "fish"), o.line)
		cmd.Dir = here
		cmd.Env = append(append(os.Environ(), "HOME="+own, "XDG_CONFIG_HOME="+own, "XDG_DATA_HOME="+own), found...)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v, want success", cmd, err)
		}
		var offered []string
		for line := range strings.Lines(string(out)) {
			word, _, _ := strings.Cut(strings.TrimSpace(line), "\t")
			offered = append(offered, word)
		}
		o.check(t, offered)
	}
}
