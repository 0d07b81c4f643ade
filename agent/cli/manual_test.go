package cli

import (
	"encoding/json"
	"errors"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/config"
	"are-we-alive/agent/notify"
	"are-we-alive/packaging/manual"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the man pages and completions again")

// The man pages and the completions match the command line.
func TestManual(t *testing.T) {
	p := manual.Program{App: newParser().Model}
	if err := manual.Files(p, filepath.Join("..", "..", "packaging"), *update, "awa-agent.8",
		"cluster_info.json.5", "awa-http.7"); err != nil {
		t.Error(err)
	}
}

// word is an argument of a command, which may be quoted.
var word = regexp.MustCompile(`"[^"]*"|\S+`)

// The commands and configurations in the man pages are valid.
func TestManual_examples(t *testing.T) {
	testaid.Slow(t)
	commands, files := 0, 0
	for _, name := range []string{"awa-agent.8", "check_awa.8", "cluster_info.json.5"} {
		page, err := os.ReadFile(filepath.Join("..", "..", "packaging", "man", name))
		testaid.NoError(t, err)
		for _, example := range manual.Examples(string(page)) {
			for line := range strings.Lines(example) {
				args := word.FindAllString(line, -1)
				for i := range args {
					args[i] = strings.Trim(args[i], `"`)
				}
				if args[0] == "awa-agent" {
					commands++
					if _, err := newParser().Parse(args[1:]); err != nil {
						t.Errorf("%s: Parse(%q): %v, want a valid command", name, line, err)
					}
				}
			}
			switch {
			case !strings.HasPrefix(example, "{") || isSchema(example): // not a configuration
			case strings.Contains(example, `"agents"`):
				home := t.TempDir()
				t.Setenv("XDG_CONFIG_HOME", home)
				file := filepath.Join(home, "are-we-alive", "check.json")
				err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(example), 0o600))
				testaid.NoError(t, err)
				if c, err := conf.FindClient(nil, nil); err != nil || len(c.Agents) != 2 || c.KeyFile == nil {
					t.Errorf("%s: FindClient = %+v, %v; want two agents and a key file", name, c, err)
				}
			default:
				files++
				file := filepath.Join(t.TempDir(), "cluster_info.json")
				testaid.NoError(t, os.WriteFile(file, []byte(example), 0o600))
				if _, err := newParser().Parse([]string{"run", "--config", file}); err != nil {
					t.Errorf("%s: run --config: %v, want a valid configuration", name, err)
				}
			}
		}
	}
	if commands < 5 || files != 2 {
		t.Errorf("%d commands and %d configurations were tried", commands, files)
	}
}

// isSchema reports whether an example is the schema of a script's message.
func isSchema(example string) bool { return strings.Contains(example, `"properties"`) }

// The documented schema of a script's message matches the real message.
func TestManual_schema(t *testing.T) {
	page, err := os.ReadFile("../../packaging/man/awa-agent.8")
	testaid.NoError(t, err)
	type object struct {
		Required   []string
		Properties map[string]struct {
			Enum  []string
			Items struct {
				Properties map[string]struct{ Enum []string }
				Required   []string
			}
		}
	}
	var schema object
	for _, example := range manual.Examples(string(page)) {
		if isSchema(example) {
			if err := json.Unmarshal([]byte(example), &schema); err != nil {
				t.Fatalf("%v in\n%s", err, example)
			}
		}
	}
	port := awa.DefaultPort
	m := notify.Message{Cluster: "c", ClusterName: "n", Agent: "n1", Again: true, Test: true, Isolated: true,
		MayBeCutOff: true, Text: "t", Title: "t", Body: "b",
		Nodes: 1, Online: 1, More: 1, OpenMore: 1, Repeat: 1e9, Events: []notify.Event{{Host: "h", Port: &port,
			Labels: map[string]string{"a": "b"}, Severity: "ok", Headline: "h", Advice: "a", On: "n1", Announced: true,
			Peer: "n2",
			ID:   0, At: time.Unix(1, 0), Kind: awa.EventOnline, NodeID: 1, Node: "n1", Verdict: awa.Online,
			Before: awa.Offline, Lasted: 1e9, Away: 1e9, Why: "w", SeenBy: []string{"n1"}, Code: awa.DiskFull,
			Cause: "c", Detail: "d", State: awa.CheckWarning, StopReason: awa.StopReboot, Crashed: true,
			Killed: &awa.Kill{}}}}
	text, err := json.Marshal(m)
	var full map[string]any
	if err == nil {
		err = json.Unmarshal(text, &full)
	}
	testaid.NoError(t, err)
	event := full["events"].([]any)[0].(map[string]any)
	items := schema.Properties["events"].Items
	if have, want := slices.Sorted(maps.Keys(full)), slices.Sorted(maps.Keys(schema.Properties)); !slices.Equal(have, want) {
		t.Errorf("a message has %q, the schema %q", have, want)
	}
	if have, want := slices.Sorted(maps.Keys(event)), slices.Sorted(maps.Keys(items.Properties)); !slices.Equal(have, want) {
		t.Errorf("an event has %q, the schema %q", have, want)
	}
	for _, kind := range items.Properties["event"].Enum {
		if !slices.Contains(awa.EventKinds(), awa.EventKind(kind)) {
			t.Errorf("the schema has the event %s", kind)
		}
	}
	if len(items.Required) == 0 || len(schema.Required) == 0 {
		t.Error("the schema requires nothing")
	}
}

// The tables of docs/reference/configuration.md, which cluster_info.json(5) includes, have every key with its default
// and its allowed values, and no other key.
func TestManual_keys(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/configuration.md")
	testaid.NoError(t, err)
	type row struct{ value, byDefault string }
	rows := map[string]row{}
	pattern := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]+) \\| ([^|]+) \\| [^|]+ \\|$")
	for _, cells := range pattern.FindAllStringSubmatch(string(page), -1) {
		rows[cells[1]] = row{value: cells[2], byDefault: cells[3]}
	}
	commands := newParser().Model.Children
	run := commands[slices.IndexFunc(commands, func(n *kong.Node) bool { return n.Name == "run" })]
	for _, f := range slices.Concat(run.AllFlags(true)...) {
		key := config.Key(f)
		if key == "" {
			continue
		}
		r, found := rows[key]
		if !found {
			t.Errorf("docs/reference/configuration.md has no row for the key %s", key)
			continue
		}
		delete(rows, key)
		if f.Default != "" && r.byDefault != "`"+f.Default+"`" {
			t.Errorf("the default of %s is %s, and docs/reference/configuration.md says %s", key, f.Default, r.byDefault)
		}
		for _, value := range f.EnumSlice() {
			if value != "" && !strings.Contains(r.value, "`"+value+"`") {
				t.Errorf("docs/reference/configuration.md lacks the value %s of %s", value, key)
			}
		}
	}
	for key := range rows {
		t.Errorf("docs/reference/configuration.md has the key %s, and the agent doesn't", key)
	}
}
