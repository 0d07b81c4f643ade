package checks

import (
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

func TestSplit(t *testing.T) {
	for text, want := range map[string][]string{
		`p "^Pid:\s" \t\n "\"\\\$"`:  {"p", `^Pid:\s`, "tn", `"\$`},
		"p\ta\\\nb \\\n \"c\\\nd\"":  {"p", "ab", "cd"},
		`p '' "" a''b`:               {"p", "", "", "ab"},
		"# one\np a#b ''#c # it's\n": {"p", "a#b", "#c"},
		"p grö\u00a0ße\r":            {"p", "grö\u00a0ße\r"},
		`p ^a$ "b$" '$c' "*" x=1`:    {"p", "^a$", "b$", "$c", "*", "x=1"},
		`[ -d / ]`:                   {"[", "-d", "/", "]"},
	} {
		got, err := split(text)
		if err != nil || !slices.Equal(got.words, want) || got.patterns != "" {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
}

func TestSplit_substitutesNothing(t *testing.T) {
	for text, want := range map[string][]string{
		`p $HOME "a${b}" MSSQL$EXPRESS`: {"p", "$HOME", "a${b}", "MSSQL$EXPRESS"},
		`sh -c "test $(cat f) -lt 100"`: {"sh", "-c", "test $(cat f) -lt 100"},
		`p x$(a | "b" \) *)y`:           {"p", `x$(a | "b" \) *)y`},
		"p `a; 'b` \"`\"":               {"p", "`a; 'b`", "`"},
		`p $'\n' $"a"`:                  {"p", `$\n`, "$a"},
		"p -a # one\n  -b\n":            {"p", "-a", "-b"},
		`/opt/[1]/p~`:                   {"/opt/[1]/p~"},
	} {
		got, err := split(text)
		if err != nil || !slices.Equal(got.words, want) || got.patterns != "" {
			t.Errorf("split(%q) = %q, %v, want %q", text, got.words, err, want)
		}
	}
}

// A wildcard sends the arguments through sh, which must change nothing else.
func TestSplit_patternsKeepTheWords(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	var patterns, words []string
	for len(patterns) < 5000 {
		text := "p * " + randomArguments(random, "$", "$", "$(", ")", "`", "`", "\n")
		line, err := split(text)
		if err == nil && !strings.ContainsAny(text, "~,") { // these expand in an empty directory too
			patterns = append(patterns, "p"+line.patterns)
			words = append(words, quoteAll(line.words))
		}
	}
	got := argumentsInSh(t, t.TempDir(), patterns)
	for i, want := range argumentsInSh(t, t.TempDir(), words) {
		if got[i] != want {
			t.Fatalf("sh makes %q of %q, want %q", got[i], patterns[i], want)
		}
	}
}

func TestSplit_syntaxErrors(t *testing.T) {
	for _, text := range []string{`p | q`, `p; q`, `p &`, `p 2>&1`, `p <a`, `(p)`, `p 'a`, `p "a`, `p \`, `p * | q`} {
		if _, err := split(text); !errors.Is(err, errSyntax) {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

// Without $ and backticks, every single line that split accepts gives the program the same arguments as sh does.
func TestSplit_agreesWithSh(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "ab", "n"} { // for wildcards to match
		testaid.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	for seed := range testaid.Seeds(t, 5) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		var texts, ours []string
		for len(texts) < 1000 {
			text := "p " + randomArguments(random)
			line, err := split(text)
			endsLine := strings.Contains(text, "\n") && (strings.Contains(text, "#") || strings.Contains(text, "\\\\\n"))
			if err != nil || endsLine {
				continue
			}
			texts = append(texts, text)
			if line.patterns != "" {
				ours = append(ours, "p"+line.patterns)
			} else {
				ours = append(ours, quoteAll(line.words))
			}
		}
		got := argumentsInSh(t, dir, ours)
		for i, want := range argumentsInSh(t, dir, texts) {
			if got[i] != want {
				t.Fatalf("seed %d: %q gives %q, but %q in sh", seed, texts[i], got[i], want)
			}
		}
	}
}

// randomArguments returns text that is rich in special characters. It can't name a program or a file outside the
// working directory, in case split wrongly accepts it.
func randomArguments(random *rand.Rand, more ...string) string {
	pieces := []string{"a", "b", "n", "t", "1", "ä", "日", "\u00a0", "\r", "\t", "\\\n", " ", " ", " ", " "}
	pieces = append(pieces, strings.Fields("\\ \\ \\ ' ' \" \" # * ? [ ] { } , ~ = ! % - ; |")...)
	pieces = append(pieces, `''`, `""`)
	pieces = append(pieces, more...)
	var text strings.Builder
	for range random.IntN(14) {
		text.WriteString(pieces[random.IntN(len(pieces))])
	}
	return text.String()
}

// argumentsInSh runs all commands in one sh, and returns the arguments that p gets from each.
func argumentsInSh(t *testing.T, dir string, commands []string) []string {
	t.Helper()
	script := `PATH=/nonexistent; p() { printf '%s\0' "$#" "$@"; }` + "\n"
	for _, text := range commands {
		script += "eval " + words.ShellWord(text) + `; printf '\1'` + "\n"
	}
	sh := exec.Command(shell)
	sh.Dir = dir
	sh.Stdin = strings.NewReader(script)
	out, err := sh.CombinedOutput()
	all := strings.Split(string(out), "\x01")
	if err != nil || len(all) != len(commands)+1 {
		t.Fatalf("sh stopped at %q: %v: %s", commands[min(len(all), len(commands))-1], err, all[len(all)-1])
	}
	return all[:len(commands)]
}

func quoteAll(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, "'"+strings.ReplaceAll(word, "'", `'\''`)+"'")
	}
	return strings.Join(quoted, " ")
}

// Words that are quoted again split into the same words.
func FuzzSplit(f *testing.F) {
	for _, seed := range []string{`p "a\s" 'b' \c`, "# a\np \\\n* # b", "p $(a) `b`", `a=1 p`, `p "`, "p \xff\\"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		line, err := split(text)
		if err != nil && len(line.words) > 0 {
			t.Fatalf("a refused line has the words %q", line.words)
		}
		again, err := split(quoteAll(line.words))
		if err != nil || again.patterns != "" || !slices.Equal(again.words, line.words) {
			t.Fatalf("%q became %q, %v", line.words, again.words, err)
		}
	})
}
