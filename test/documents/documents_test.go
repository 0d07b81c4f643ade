package documents

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestDocuments_links checks that every link leads to an existing file and heading, or to another
// site. Every document must be linked from the README, a guide or an index.
func TestDocuments_links(t *testing.T) {
	t.Parallel()
	all, linked := rig.Documents(t), map[string]bool{"README.md": true}
	for name, d := range all {
		for _, link := range d.Links() {
			if strings.HasPrefix(link, "https://") {
				continue
			}
			file, anchor, _ := strings.Cut(link, "#")
			to := name
			if file != "" {
				to = path.Join(path.Dir(name), file)
			}
			if _, err := os.Stat(filepath.Join("../..", to)); err != nil {
				t.Errorf("%s links to %s: %v", name, link, err)
			}
			if anchor != "" {
				if target := all[to]; target == nil {
					t.Errorf("%s links to %s, and %s is not a document", name, link, to)
				} else if texts, _ := target.Headings(); !slices.ContainsFunc(texts, func(text string) bool {
					return anchorOf(text) == anchor
				}) {
					t.Errorf("%s links to %s, and the headings there are %q", name, link, texts)
				}
			}
			if name == "README.md" || name == "CONTRIBUTING.md" || path.Dir(name) == "docs" || path.Base(name) == "index.md" {
				linked[to] = linked[to] || to != name
			}
		}
	}
	for name := range all {
		if !linked[name] {
			t.Errorf("no guide or index links to %s", name)
		}
	}
}

// anchorOf returns GitHub's anchor for a heading. goldmark turns _ into -, but GitHub keeps it.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

// TestDocuments_libraries checks that docs/dev/architecture.md lists every module that go.mod requires.
func TestDocuments_libraries(t *testing.T) {
	t.Parallel()
	mod, err := os.ReadFile("../../go.mod")
	testaid.NoError(t, err)
	page, err := os.ReadFile("../../docs/dev/architecture.md")
	testaid.NoError(t, err)
	direct := regexp.MustCompile(`(?m)^\t(\S+?)(?:/v\d+)? v\S+$`).FindAllSubmatch(mod, -1)
	if len(direct) < 10 {
		t.Errorf("only %d modules were found", len(direct))
	}
	for _, found := range direct {
		if module := string(found[1]); !strings.Contains(string(page), path.Base(module)+"](") {
			t.Errorf("docs/dev/architecture.md says nothing of %s: add it under Libraries, with its reason and license", module)
		}
	}
}

// elsewhere lists the command blocks that are too slow or invasive to run here. It maps each
// document and heading to whatever runs the block instead.
var elsewhere = map[string]string{
	"docs/install.md: Without root":                       "TestWithoutRoot",
	"docs/install.md: A monitoring host":                  "TestRelease_mails",
	"docs/telegraf.md: Set up Telegraf":                   "TestRelease_mails",
	"docs/icinga-and-nagios.md: Hosts from the node list": "TestDebian_examples",
	"docs/icinga-and-nagios.md: The service in Icinga":    "TestIcinga_oneService",
	"docs/icinga-and-nagios.md: The service in Nagios":    "TestNagios_oneService",
	"docs/icinga-and-nagios.md: Nagios built from source": "TestNagios_fromSourceWithRemoteAgents",
	"docs/icinga-and-nagios.md: Your hosts in Icinga":     "TestIcinga_existingHosts",
	"docs/icinga-and-nagios.md: Your hosts in Nagios":     "TestNagios_existingHosts",
	"docs/reference/hosts.md: Hosts without systemd":      "TestIcinga_hosts",
	"README.md: Try it":                                   ".ci/run",
	"README.md: Install":                                  "TestDebian_setUp",
	"CONTRIBUTING.md: Build, test, measure":               ".ci/run",
	"docs/install.md: The first server":                   "TestDebian_setUp",
	"docs/install.md: Several sites":                      "TestSite_branch",
	"docs/install.md: Every other server":                 "TestDebian_setUp",
	"docs/reference/containers.md: In a container":        "TestContainer",
	"CONTRIBUTING.md: Use the packages in your module":    "TestOtherModule",
	"CHANGELOG.md: How to move":                           "TestDebian_fromTheOriginal",
	"docs/when-servers-are-lost.md: Reinstall a server":   "TestDebian_lost",
	"docs/when-servers-are-lost.md: Replace a server":     "TestDebian_lost",
	"docs/when-servers-are-lost.md: Most voters are lost": "TestDebian_lost",
	"docs/when-servers-are-lost.md: All servers are lost": "TestDebian_lost",
	"docs/when-servers-are-lost.md: A server was cloned":  "TestDebian_lost",
	"docs/dev/releases.md: A repository of your own":      "TestRelease_repositories",
}

// TestDocuments_commands runs the documents' command blocks in order against a live agent, except
// for those listed in elsewhere.
func TestDocuments_commands(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	all := rig.Documents(t)
	tried, unused := 0, map[string]bool{}
	for place := range elsewhere {
		unused[place] = true
	}
	names := make([]string, 0, len(all))
	for name := range all {
		names = append(names, name)
	}
	slices.Sort(names)
	dir := t.TempDir()
	for _, name := range names {
		agent := sync.OnceValue(func() string { // each document starts with a healthy cluster
			return rig.NewCluster(t, 1, "--my-name", "web1", "--label", "role=database").Agents[0].Addr()
		})
		for _, block := range all[name].Code() {
			place := name + ": " + block.Section
			if _, ok := elsewhere[place]; ok {
				delete(unused, place)
				continue
			}
			if block.Lang != "" || strings.HasPrefix(block.Text, "$ ") || strings.HasPrefix(block.Text, " ") {
				continue // a file, a request, a screen, a drawing
			}
			for line := range strings.Lines(block.Text) {
				args := regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(line, -1)
				for i := range args {
					args[i] = strings.Trim(args[i], `"`)
				}
				setsUp := slices.Contains(args, "init") || slices.Contains(args, "join") // which would change this machine
				if len(args) == 0 || setsUp || args[0] != "awa-agent" && args[0] != "check_awa" {
					t.Errorf("%s: nothing runs %q: add the block to the table elsewhere", place, line)
					continue
				}
				tried++
				for i := range args { // keep all connections on loopback
					args[i] = strings.Replace(args[i], "10.0.0.", "127.0.0.", 1)
					args[i] = strings.Replace(args[i], "shop.example.com", "127.0.0.1:1", 1)
				}
				if slices.Contains(args, "events") { // of a node that is on the list
					args = strings.Split(strings.Replace(strings.Join(args, "\n"), "db1", "web1", 1), "\n")
				}
				env := []string{"AWA_AGENT=" + agent()}
				if r := program.RunIn(t, dir, env, args[0], args[1:]...); r.Code != 0 {
					t.Errorf("%s: %s: exit code %d\n%s%s", place, line, r.Code, r.Out, r.Errors)
				}
			}
		}
	}
	if tried < 10 {
		t.Errorf("only %d commands were tried", tried)
	}
	readme := all["README.md"].CodeOf("Install")
	page := all["docs/install.md"]
	if !slices.Equal(readme, []string{page.CodeOf("The first server")[0], page.CodeOf("Every other server")[0]}) {
		t.Errorf("the README installs another way than docs/install.md: %q", readme)
	}
	for place := range unused {
		t.Errorf("the table elsewhere has %q, and no document does", place)
	}
}

// TestDocuments_messages checks that the messages quoted in docs/reference/causes.md exist in the
// source, because readers search for the text on their screen. The messages are in the first column of its tables.
func TestDocuments_messages(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	said := messages(t)
	page, err := os.ReadFile("../../docs/reference/causes.md")
	testaid.NoError(t, err)
	found := 0
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]+`).FindAllString(string(page), -1) {
		for _, span := range regexp.MustCompile("`[^`]+`").FindAllString(cell, -1) {
			found++
			for part := range strings.SplitSeq(strings.Trim(span, "`"), "…") {
				part = stages.ReplaceAllString(strings.TrimSpace(part), "")
				if part != "" && !slices.ContainsFunc(said, func(s string) bool { return strings.Contains(s, part) }) {
					t.Errorf("the program never says %q", part)
				}
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d messages were found", found)
	}
}

// stages matches the prefix of a cause. The cause itself is a separate string in the source.
var stages = regexp.MustCompile(`^(resolve|connect|tls|reply): `)

// messages returns all constant strings in the source. Strings concatenated with + count as one.
func messages(t *testing.T) []string {
	t.Helper()
	var all []string
	for _, file := range rig.Tracked(t) {
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "test/") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", file), nil, 0)
		testaid.NoError(t, err)
		ast.Inspect(f, func(n ast.Node) bool {
			if e, ok := n.(ast.Expr); ok {
				if s, ok := rig.Constant(e); ok {
					all = append(all, s)
					return false
				}
			}
			return true
		})
	}
	return all
}

// TestHealth_everywhere checks that each health code is documented with its default state and has
// its own alert.
func TestHealth_everywhere(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		t.Helper()
		b, err := os.ReadFile(path)
		testaid.NoError(t, err)
		return string(b)
	}
	document := read("../../docs/reference/causes.md")
	rules := read("../../packaging/prometheus/are-we-alive.rules.yml")
	for _, code := range awa.HealthCodes() {
		state := strings.ToUpper(string(code.Severity())) + ". "
		if code == awa.SetAside {
			state = fmt.Sprintf("WARNING for %.0f h, then OK.", diagnosis.SetAsideWarningPeriod.Hours())
		}
		want := "\n### " + string(code) + "\n\n" + state
		if !strings.Contains(document, want) {
			t.Errorf("docs/reference/causes.md has no section that begins with %q", want)
		}
		if want := "          code: " + string(code) + "\n"; !strings.Contains(rules, want) {
			t.Errorf("no alert has the label %q", want)
		}
	}
}
