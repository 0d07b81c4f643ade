package documents

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// installedDocuments is where the packages install README.md and docs.
const installedDocuments = "/usr/share/doc/are-we-alive/"

var (
	// documentReference matches a document with its directory, and with a quoted section before or after it.
	documentReference = regexp.MustCompile(`(?:\\?"([^"\\]+)\\?" in\s+)?([\w/-]*/)?(docs/[\w/-]+\.md)(?:, "([^"]+)")?`)
	manReference      = regexp.MustCompile(`(?:([A-Z][A-Z ]+) in )?\bman (?:\d )?([a-z][\w.-]*\w)`)
	// commandReference matches a program and its arguments, up to the end of the command or of the clause.
	commandReference = regexp.MustCompile("(?:^|`|[Rr]un:? |with |: |; )(awa-agent|check_awa)((?: [^ `,;:|\n]+)+)")
	flagReference    = regexp.MustCompile(` (--?[a-zA-Z][a-z-]*)`)
)

// shippedTexts returns the files that users copy into their monitoring, and the programs' messages.
func shippedTexts(t *testing.T) []string {
	t.Helper()
	all := messages(t)
	isShipped := regexp.MustCompile(`^packaging/(ansible|grafana|hosts|icinga2|nagios|prometheus|systemd|telegraf)/`)
	for _, file := range rig.Tracked(t) {
		if isShipped.MatchString(file) {
			text, err := os.ReadFile(filepath.Join("../..", file))
			testaid.NoError(t, err)
			all = append(all, string(text))
		}
	}
	return all
}

func TestMessages_nameDocumentsThatExist(t *testing.T) {
	t.Parallel()
	documents := rig.Documents(t)
	found := 0
	for _, text := range shippedTexts(t) {
		for _, match := range documentReference.FindAllStringSubmatch(text, -1) {
			found++
			directory, name, section := match[2], match[3], match[1]+match[4]
			if directory != installedDocuments || documents[name] == nil || strings.HasPrefix(name, "docs/dev/") {
				t.Errorf("%s is not installed", directory+name)
				continue
			}
			if headings, _ := documents[name].Headings(); section != "" && !slices.Contains(headings, section) {
				t.Errorf("%s has no section %q", name, section)
			}
		}
		for _, match := range manReference.FindAllStringSubmatch(text, -1) {
			if match[2] != "page" {
				checkManPage(t, match[2], match[1])
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d documents are named", found)
	}
}

// checkManPage checks that a man page is shipped, and has a section unless that is "".
func checkManPage(t *testing.T, name, section string) {
	t.Helper()
	files, _ := filepath.Glob("../../packaging/man/" + name + ".[1-8]")
	if len(files) != 1 {
		t.Errorf("there is no man page %s", name)
		return
	}
	page, err := os.ReadFile(files[0])
	testaid.NoError(t, err)
	if section != "" && !regexp.MustCompile(`(?mi)^\.S[hs] "?`+section).Match(page) {
		t.Errorf("man %s has no section %s", name, section)
	}
}

func TestMessages_nameCommandsThatExist(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	page, err := os.ReadFile("../../packaging/man/awa-agent.8")
	testaid.NoError(t, err)
	commands := regexp.MustCompile(`(?m)^\.Ss((?: [a-z-]+)+)`).FindAllStringSubmatch(string(page), -1)
	helps := map[string]string{"check_awa": program.RunIn(t, t.TempDir(), nil, "check_awa", "--help").Out}
	for _, command := range commands {
		args := append(strings.Fields(command[1]), "--help")
		helps["awa-agent"+command[1]] = program.RunIn(t, t.TempDir(), nil, "awa-agent", args...).Out
	}
	found := 0
	for _, text := range messages(t) {
		for _, match := range commandReference.FindAllStringSubmatch(text, -1) {
			found++
			checkCommand(t, helps, match[1]+match[2])
		}
	}
	if found < 50 {
		t.Errorf("only %d commands are named", found)
	}
}

// isOpenEnded matches a command whose words the program fills in, or a request for help.
var isOpenEnded = regexp.MustCompile(`^awa-agent( [a-z]+)? (\x00|%|--help|--version)`)

// checkCommand checks a command line against the help texts, which are keyed by command.
func checkCommand(t *testing.T, helps map[string]string, line string) {
	t.Helper()
	for command, help := range helps {
		if !strings.HasPrefix(strings.TrimSuffix(strings.TrimSuffix(line, "%s"), ".")+" ", command+" ") {
			continue
		}
		for _, flag := range flagReference.FindAllStringSubmatch(line, -1) {
			if !regexp.MustCompile(`[ \[]` + flag[1] + `\b[^-]`).MatchString(help) {
				t.Errorf("%q: %s has no %s", line, command, flag[1])
			}
		}
		return
	}
	if !isOpenEnded.MatchString(line) {
		t.Errorf("%q is not a command", line)
	}
}
