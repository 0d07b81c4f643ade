package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/admin/setup"
	"are-we-alive/agent/admin/system"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

func TestHint(t *testing.T) {
	testaid.Slow(t)
	dir := t.TempDir()
	t.Chdir(dir)
	token := setup.Token([]trust.Key{trust.NewKey()})
	const none = "(see awa-agent --help)"
	tests := map[string]string{ // the typed line, and how the answer ends
		"status":                  "To see which nodes are alive, run: check_awa",
		"check":                   ": check_awa",
		"check db3":               ": check_awa --node db3",
		"check ls":                ": awa-agent check list",
		"check rm disk":           ": awa-agent check remove disk",
		"cluster status":          ": check_awa",
		"stat":                    ": check_awa",
		"-v":                      ": awa-agent --version",
		"node rm db1":             `"node rm" is not a command. Did you mean: awa-agent node remove db1`,
		"node delete a;b":         ": awa-agent node remove 'a;b'",
		"node ls -o json":         ": awa-agent node list -o json",
		"node ls --all":           ": awa-agent node list --help",
		"node list --json":        "--json: use -o json",
		"node import --dry-run x": "leave out --yes to see a preview before anything changes",
		"notify ls":               ": awa-agent notify list",
		"list":                    ": awa-agent node list",
		"nodes":                   ": awa-agent node list",
		"members":                 ": awa-agent node list",
		"leave":                   ": awa-agent node remove --help",
		"import hosts":            ": awa-agent node import hosts",
		"import":                  ": awa-agent node import --help",
		"maintain db1 --for 2h":   ": awa-agent node maintain db1 --for 2h",
		"maint db1 --for 2h":      ": awa-agent node maintain db1 --for 2h",
		"silence db1":             ": awa-agent node maintain db1 --for 2h",
		"silence db1 7d":          ": awa-agent node maintain db1 --for 7d",
		"silence db1 --off":       ": awa-agent node maintain db1 --off",
		"node maintain db1 30m":   "write --for 30m",
		"node show db3":           "To see db3, run: check_awa --node db3",
		"node list db3":           ": check_awa --node db3",
		"status db3 db4":          ": check_awa --node db3 --node db4",
		"show db3":                ": check_awa --node db3",
		"status nodes":            ": check_awa",
		"node create db1 db1":     ": awa-agent node add db1 db1",
		"key create":              ": awa-agent key new",
		"key chek":                ": awa-agent key new-check",
		"cluster init":            ": awa-agent init",
		"docter":                  ": awa-agent doctor",
		"Doctor":                  ": awa-agent doctor",
		"ndoe list":               ": awa-agent node list",
		"node lsit":               ": awa-agent node list",
		"jion web1 " + token:      ": awa-agent join --help",
		"rnu --notify-url a://b":  ": awa-agent run --help",
		"nonsense":                none,
		"x":                       none,
		"key rm":                  "(see awa-agent key --help)",
		"node stop db1":           "(see awa-agent node --help)",
		"doctor status":           "(see awa-agent doctor --help)",
		"node import":             "(see awa-agent node import --help)",
		"init --here --web":       ": --web needs a value: write --web=ADDR[:PORT] (see awa-agent init --help)",
		"init --web --here":       ": --web needs a value: write --web=ADDR[:PORT] (see awa-agent init --help)",
		"changes -o":              ": --output needs a value: write --output=table|json (see awa-agent changes --help)",
		"--verbose":               none,
	}
	for line, want := range tests {
		code, out, errs := runCommand(t, dir, strings.Fields(line)...)
		if code != exitUsage || out != "" || !strings.HasSuffix(errs, want+"\n") {
			t.Errorf("%s: exit code %d, %q and %q, want %q", line, code, out, errs, want)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the hints have made %v", left)
	}
}

// awa-agent has every command that a hint can have.
func TestHint_commandsParse(t *testing.T) {
	t.Chdir(t.TempDir())
	root := newParser().Model.Node
	for _, meaning := range meaningsIn(root, root) {
		if !strings.HasPrefix(meaning.command, "awa-agent ") {
			continue
		}
		args := strings.Fields(meaning.command)[1:]
		command, known := descend(root, args)
		for _, arg := range args[known:] {
			isFlag := func(f *kong.Flag) bool { return "--"+f.Name == arg }
			if !slices.ContainsFunc(slices.Concat(command.AllFlags(false)...), isFlag) {
				t.Errorf("%s: %s is neither a command nor a flag", meaning.command, arg)
			}
		}
	}
}

func TestControl(t *testing.T) {
	t.Chdir(t.TempDir())
	tests := []struct {
		verb  system.Verb
		setUp setUp
		want  string
	}{
		{system.Restart, setUp{service: true, root: true}, "systemctl restart awa-agent"},
		{system.Stop, setUp{service: true}, "sudo systemctl stop awa-agent"},
		{system.ShowLog, setUp{service: true, root: true}, "journalctl -u awa-agent -e"},
		{system.Start, setUp{configured: true}, "awa-agent run"},
		{system.Start, setUp{}, "awa-agent init --here"},
		{system.Stop, setUp{configured: true}, ""},
		{system.Restart, setUp{here: true, service: true}, "awa-agent init --here"},
		{system.Stop, setUp{here: true, service: true}, ""},
		{system.ShowLog, setUp{here: true, service: true}, "tail -n 20 awa-data/agent.log"},
		{system.Remove, setUp{here: true, removePackage: "apt purge are-we-alive"}, "rm -r cluster_info.json awa-data"},
		{system.Remove, setUp{service: true, removePackage: "apt purge are-we-alive"}, "sudo apt purge are-we-alive"},
		{system.Remove, setUp{service: true, root: true}, "systemctl disable --now awa-agent"},
		{system.Remove, setUp{configured: true}, ""},
	}
	for _, test := range tests {
		if _, got := control(synonym{verb: test.verb}, test.setUp); got != test.want {
			t.Errorf("%s with %+v: got %q, want %q", test.verb, test.setUp, got, test.want)
		}
	}
}

// A word with un or de in front is never taken for a typo of the word itself.
func TestGuess_noOpposites(t *testing.T) {
	root := newParser().Model.Node
	meanings := meaningsIn(root, root)
	for _, meaning := range meanings {
		for word := range strings.FieldsSeq(meaning.words) {
			plain, _ := guess(word, meanings)
			for _, negated := range []string{"un" + word, "de" + word} {
				if got, ok := guess(negated, meanings); ok && got == plain {
					t.Errorf("%s is taken for %s", negated, word)
				}
			}
		}
	}
	for _, word := range []string{"uninstall", "unistall", "purge", "clean"} {
		if got, _ := guess(word, meanings); got.verb != system.Remove {
			t.Errorf("%s is taken for %+v", word, got)
		}
	}
}

// Every flag that needs a value says so in plain words.
func TestWithHint_flagWithoutValue(t *testing.T) {
	root := newParser().Model.Node
	for _, command := range root.Leaves(true) {
		for _, flag := range command.Flags {
			if flag.IsBool() {
				continue
			}
			args := append(strings.Fields(command.FullPath())[1:], "--"+flag.Name)
			if err := withHint(os.ErrInvalid, root, args); !strings.HasPrefix(err.Error(), "--"+flag.Name+" needs a value") {
				t.Errorf("withHint(%s) = %v, want that the flag needs a value", args, err)
			}
		}
	}
}

func TestHelpAndVersionAsWords(t *testing.T) {
	for line, want := range map[string]string{
		"version":           awa.Version,
		"help":              "Usage: awa-agent <command>",
		"node help":         "Usage: awa-agent node <command>",
		"help node add db1": "Usage: awa-agent node add",
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields(line), nil, &out, &out)
		if code != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%s exits with %d and prints %q, want 0 and %q", line, code, &out, want)
		}
	}
}
