//go:build lint

package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// habit is a turn of phrase that makes a reader read twice, and what to write instead.
type habit struct {
	name, instead string
	word          string // a substring of every match, used as a fast filter
	found         *regexp.Regexp
	except        *regexp.Regexp // matches false positives; may be nil
	comments      bool           // applies only to Go comments
}

func habits() []habit {
	return []habit{
		{
			name: "is no X", word: " no ", instead: "is not a X, or must be a Y",
			found:  regexp.MustCompile(`\b(is|are|was|were) no [a-zA-Z]\w*`),
			except: regexp.MustCompile(`(?i)\bthere (is|are|was|were) no |\b(is|are|was|were) no (longer|more)\b`),
		},
		{name: "answers there is no X", word: "there is no", instead: "is not a X",
			found: regexp.MustCompile(`\b(answers|listens|runs|stands|called) there is no [a-zA-Z]`)},
		{name: "X gives Y back", word: "gives", instead: "returns", comments: true,
			found: regexp.MustCompile(`//\s*[A-Za-z]\w* gives\b.* back\b`)},
		{name: "anew", word: "anew", instead: "again", found: regexp.MustCompile(`\banew\b`)},
		{name: "but for", word: "but for", instead: "except",
			found: regexp.MustCompile(`\bbut for (the|that|those|what|one|his|its)\b`)},
		{name: "of one's choice", word: "choice", instead: "the plain noun", found: regexp.MustCompile(`of one's choice`)},
		{name: "X gives Y", word: "gives", instead: "X returns Y", comments: true,
			found: regexp.MustCompile(`//\s*[A-Za-z]\w* gives (?:the|a|an|what|its|how|all)\b`)},
		{name: "tells whether", word: "tells", instead: "reports whether",
			found: regexp.MustCompile(`\btells (whether|if)\b`)},
		{name: "-h tells more", word: "tells", instead: "see -h", found: regexp.MustCompile(`-h(elp)? tells\b`)},
		{name: "has an edit decided", word: "decided", instead: "submits the edit", comments: true,
			found: regexp.MustCompile(`\b(has|have) (an|the) edit decided\b`)},
		{name: "whoever", word: "hoever", instead: "the noun", found: regexp.MustCompile(`\b[Ww]hoever\b`), comments: true},
		{name: "data folder", word: "folder", instead: "data directory", found: regexp.MustCompile(`\b[Dd]ata folder`)},
		{name: "passed over", word: "passed over", instead: "ignored", found: regexp.MustCompile(`\b(is|are) passed over\b`)},
		{name: "goes on by itself", word: "by itself", instead: "recovers", found: regexp.MustCompile(`goes on by itself`)},
		{name: "from one on", word: "from ", instead: "at 1 or more", found: regexp.MustCompile(`\bfrom (one|two)( node)? on\b`)},
		{name: "a diary", word: "earlier version", instead: "the release's name", found: regexp.MustCompile(`earlier version`)},
		{name: "colour", word: "colour", instead: "color", found: regexp.MustCompile(`\bcolour`)},
	}
}

// maxColumns is the maximum length of a Go line in bytes, counting a tab as one. Lines with raw
// strings, such as struct tags and expected output, may be longer.
const maxColumns = 125

// TestWords keeps the worst habits out of all files that people read.
func TestWords(t *testing.T) {
	files, bad := 0, habits()
	for _, file := range rig.Tracked(t) {
		if slices.Contains([]string{"LICENSE", "go.sum", "test/lint/words_test.go"}, file) {
			continue
		}
		b, err := os.ReadFile(filepath.Join("../..", file))
		testaid.NoError(t, err)
		files++
		before, raw := "", false // raw: the line begins inside a raw string
		for i, line := range strings.Split(string(b), "\n") {
			for _, text := range badWords(bad, line, before) {
				t.Errorf("%s:%d: %s", file, i+1, text)
			}
			if strings.HasSuffix(file, ".go") && len(line) > maxColumns && !raw && !strings.Contains(line, "`") {
				t.Errorf("%s:%d: the line has %d columns: at most %d are allowed", file, i+1, len(line), maxColumns)
			}
			before, raw = line, raw != (strings.Count(line, "`")%2 == 1)
		}
	}
	if files < 300 {
		t.Errorf("only %d files were looked at", files)
	}
}

// badWords returns the problems in a line, given the line before it.
func badWords(habits []habit, line, before string) []string {
	var all []string
	for _, h := range habits {
		if !strings.Contains(line, h.word) || h.comments && !strings.Contains(line, "//") {
			continue
		}
		at := h.found.FindStringIndex(line)
		if at == nil {
			continue
		}
		with := before + " " + line // "there" may stand at the end of the line before
		if h.except != nil && h.except.MatchString(strings.Join(strings.Fields(strings.ReplaceAll(with, "//", "")), " ")) {
			continue
		}
		all = append(all, "“"+line[at[0]:at[1]]+"” ("+h.name+"): write "+h.instead)
	}
	return all
}

// TestWords_finds checks that each habit is detected, and that lookalikes are not.
func TestWords_finds(t *testing.T) {
	bad := habits()
	for line, want := range map[string]bool{
		`return fmt.Errorf("%q is no range", s)`:     true,
		`// it is no longer there`:                   false,
		`// there is no leader`:                      false,
		`// is no leader`:                            true,
		`// begin anew`:                              true,
		`// all but for the first`:                   true,
		`// Name gives the name`:                     true,
		`// who gives up`:                            false,
		`// fed tells whether Raft runs`:             true,
		`(check_awa -h tells more)`:                  true,
		`// propose has an edit decided`:             true,
		`it has an edit decided, says a string`:      false,
		`var colour string`:                          true,
		`// a color of one's choice`:                 true,
		`// It returns the node, or reports whether`: false,
	} {
		if got := len(badWords(bad, line, "")) > 0; got != want {
			t.Errorf("%q: found is %v", line, got)
		}
	}
	if len(badWords(bad, "// is no timer", "// There")) > 0 {
		t.Error("it does not see the line before")
	}
}

// TestWords_log keeps log texts short. Values and advice belong in fields.
func TestWords_log(t *testing.T) {
	const most = 69
	call := regexp.MustCompile(`\.(?:Debug|Info|Warn|Error)\("([^"]*)"(\s*\+\s*")?`)
	for _, file := range rig.Tracked(t) {
		if !strings.HasSuffix(file, ".go") || strings.Contains(file, "test") {
			continue
		}
		b, err := os.ReadFile(filepath.Join("../..", file))
		testaid.NoError(t, err)
		for _, m := range call.FindAllSubmatch(b, -1) {
			if len(m[1]) > most || m[2] != nil {
				t.Errorf("%s: write %q in one piece of at most %d characters", file, m[1], most)
			}
		}
	}
}

// stiffPhrases maps phrases that no message may have to their replacements.
func stiffPhrases() map[string]string {
	return map[string]string{
		`\bcannot\b|\bcan not\b`:              "can't",
		`\b(list|state) (%d|\d+ ·)|· list `:   "change 5",
		`\bin maintenance`:                    "under maintenance",
		`\bfolders?\b`:                        "directory",
		`\blicences?[ .,]`:                    "license",
		`\bedit(s|ed)? (of )?the list`:        "change",
		`watches for the first time`:          "started monitoring",
		`see it either`:                       "confirmed by 3 other agents",
		`its own calls arrive`:                "it can still connect out",
		`was added by agent`:                  "joined",
		`is off the node list`:                "was removed",
		`going up and down`:                   "keeps going offline",
		`maintenance of \S+ has ended`:        "is out of maintenance",
		`has not looked`:                      "hasn't checked",
		`since this agent watches`:            "no events yet",
		`so alarms will`:                      "this URL works",
		`changes of the (node )?list`:         "node list changes",
		`has another (state|name now)`:        "changed state, or was renamed",
		`another \w+ than`:                    "a different X from",
		`has ended by then`:                   "maximum run time",
		`the time was over`:                   "timed out",
		`an empty name is none`:               `use "" for no key`,
		`print this\.`:                        "show this help",
		`the same, in place`:                  "live view",
		`form of the answer`:                  "output format",
		`share of the time`:                   "percentage of the time",
		`as the agent asked saw`:              "as seen by one agent",
		`whatever is there`:                   "existing files are kept",
		`\ba blank in\b`:                      "a space",
		`minutes at last`:                     "backing off to",
		`one more can be away`:                "can spare another server",
		`change the key if they have`:         "replace the key if anyone read it",
		`exclude each other`:                  "can't be combined",
		`like that already`:                   "already up to date",
		`\b(exists|runs) already`:             "already exists, or is already running",
		`takes no writes`:                     "is not writable",
		`\bhave (it|the agent) (read|listen)`: "reload, or make it listen",
		`limit of open files`:                 "open-file limit",
	}
}

// TestWords_messages keeps stiff phrases, and second words for one thing, out of the programs' string literals, the help
// texts, the man pages and the example files.
func TestWords_messages(t *testing.T) {
	t.Parallel()
	exempt := []string{
		"pkg/awa/oldevents.go", "pkg/awa/why.go", // stored events have these texts
		"pkg/report/plain.go", "packaging/handlers/common.sh", // a plugin's output can't have an apostrophe
	}
	texts := map[string]string{}
	for _, file := range rig.Tracked(t) {
		isProgram := !strings.HasPrefix(file, "test/") || strings.HasPrefix(file, "test/demo/")
		switch {
		case slices.Contains(exempt, file), strings.HasSuffix(file, "_test.go"), !isProgram:
		case strings.HasSuffix(file, ".go"):
			texts[file] = strings.ToLower(literals(t, file))
		case strings.HasPrefix(file, "packaging/man/"): // generated from the documents and from the other files
		case strings.HasPrefix(file, "packaging/"), strings.HasSuffix(file, ".html"):
			texts[file] = strings.ToLower(contentsOf(t, file))
		}
	}
	if len(texts) < 300 {
		t.Errorf("only %d files were looked at", len(texts))
	}
	for pattern, instead := range stiffPhrases() {
		stiff := regexp.MustCompile(pattern)
		for file, text := range texts {
			if found := stiff.FindString(text); found != "" {
				t.Errorf("%s: “%s”: write %s", file, found, instead)
			}
		}
	}
}

// TestWords_outputs checks how the golden outputs spell durations and the number of a change.
func TestWords_outputs(t *testing.T) {
	t.Parallel()
	files := 0
	for _, file := range rig.Tracked(t) {
		if !strings.Contains(file, "testdata/") {
			continue
		}
		files++
		for _, found := range misspelled(contentsOf(t, file)) {
			t.Errorf("%s: “%s”: use words.Duration, or write change 5", file, found)
		}
	}
	if files < 300 {
		t.Errorf("only %d files were looked at", files)
	}
}

// misspelled returns the durations in Go's spelling, and the other names for a change, that an output has.
func misspelled(output string) []string {
	return misspelling.FindAllString(keptSpelling.ReplaceAllString(output, ""), -1)
}

var (
	misspelling = regexp.MustCompile(` \d+[dhm]\d+[hms]\w*|\b(within|after|for|every|than|over)\s+[\d.]+(ms|s|m|h)\b|` +
		`· list \d+|\bat state \d+`)
	// keptSpelling matches the values of flags and keys, and NodeStatus.Error, which is part of the protocol.
	keptSpelling = regexp.MustCompile(`--[a-z-]+ \d\w+|use \w+ to \w+, not \w+|no answer\s+within\s+\d`)
)

func TestWords_misspelled(t *testing.T) {
	for output, want := range map[string]bool{
		"web3 is 2m0s ahead":             true,
		"did not finish within 2.5s":     true,
		"3 voters · list 4 · asked web1": true,
		"web3 is 2 min ahead":            false,
		"maintain db1 --for 1h30m":       false,
		"connect: no answer within 1s":   false,
		"time=0.012s;;;0":                false,
	} {
		if got := misspelled(output); (len(got) > 0) != want {
			t.Errorf("%q: found %q", output, got)
		}
	}
}

// literals returns the constant strings of a Go file, one on each line; see constant.
func literals(t *testing.T, file string) string {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", file), nil, 0)
	testaid.NoError(t, err)
	var all []string
	ast.Inspect(f, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok {
			if s, ok := rig.Constant(e); ok {
				all = append(all, s)
			}
		}
		return true
	})
	return strings.Join(all, "\n")
}

// contentsOf returns the text of a file of the repository.
func contentsOf(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", file))
	testaid.NoError(t, err)
	return string(b)
}
