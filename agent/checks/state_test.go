package checks

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// letters are the initials of the states that an attempt can have.
const letters = "owcu"

// play returns the initial of the confirmed state after each attempt in results. It fails the test unless the text
// shown is from the newest recent attempt with that state.
func play(t *testing.T, results string, attempts int) string {
	t.Helper()
	states := []awa.CheckState{awa.CheckOK, awa.CheckWarning, awa.CheckCritical, awa.CheckUnknown}
	shown := awa.CheckResult{State: states[strings.IndexByte(letters, results[0])]}
	var all []awa.CheckResult
	var got []byte
	for i, letter := range results {
		all = append(all, awa.CheckResult{State: states[strings.IndexRune(letters, letter)], Text: strconv.Itoa(i)})
		oldest := max(0, len(all)-memory*attempts)
		shown = confirm(shown, all[oldest:], attempts)
		got = append(got, shown.State[0])
		source := strings.LastIndexByte(results[:i+1], shown.State[0])
		if source < oldest || shown != all[source] {
			t.Fatalf("%d attempts: %s shows %+v", attempts, results[:i+1], shown)
		}
	}
	return string(got)
}

func TestConfirm(t *testing.T) {
	for results, want := range map[string]string{
		"occocccoocooo":   "oooooocccccco",
		"cccwww":          "cccccw",
		"cooo":            "ccco",
		"owcwcw":          "ooowww",
		"oooccoccoccocco": "oooooooooooo" + "ccc",
		"cccoowoowoowoow": "cccccccccccccc" + "w",
		"wwwccwccwccwccw": "wwwwwwwwwwww" + "ccc",
	} {
		if got := play(t, results, 3); got != want {
			t.Errorf("%s: got %s, want %s", results, got, want)
		}
	}
}

// Every short pattern is repeated after every steady state.
func TestConfirm_periodicPatternsSettle(t *testing.T) {
	testaid.Slow(t)
	patterns := append(allPatterns(letters, 5), allPatterns("owc", 7)...)
	patterns = append(patterns, allPatterns("oc", 10)...)
	for attempts := 2; attempts <= 4; attempts++ {
		for _, pattern := range patterns {
			for _, before := range letters {
				checkPattern(t, strings.Repeat(string(before), attempts), pattern, attempts)
			}
		}
	}
}

func checkPattern(t *testing.T, before, pattern string, attempts int) {
	t.Helper()
	round := strings.Repeat(pattern, attempts+1)
	if len(pattern) > memory*attempts || mustAlternate(round, attempts) {
		return
	}
	results := before + strings.Repeat(pattern, memory*attempts/len(pattern)+4)
	got := play(t, results, attempts)
	end := got[len(got)-2*len(pattern):]
	mostlyFails := 2*strings.Count(pattern, "o") < len(pattern)
	switch {
	case strings.Trim(end, end[:1]) != "":
		t.Fatalf("%d attempts: %s keeps changing: %s", attempts, results, got)
	case mostlyFails && end[0] == 'o':
		t.Fatalf("%d attempts: %s is OK: %s", attempts, results, got)
	}
}

// mustAlternate reports whether results have two different steady stretches. The check's attempts confirm each of them.
func mustAlternate(results string, attempts int) bool {
	steady := func(letter string) bool { return strings.Contains(results, strings.Repeat(letter, attempts)) }
	if steady("o") {
		return strings.Contains(strings.NewReplacer("w", "c", "u", "c").Replace(results), strings.Repeat("c", attempts))
	}
	streaks := 0
	for _, letter := range letters {
		if steady(string(letter)) {
			streaks++
		}
	}
	return streaks > 1
}

// allPatterns returns all strings of 1 to most letters from alphabet.
func allPatterns(alphabet string, most int) []string {
	all := []string{""}
	for i := 0; len(all[i]) < most; i++ {
		for _, letter := range alphabet {
			all = append(all, all[i]+string(letter))
		}
	}
	return all[1:]
}

func TestConfirm_randomResults(t *testing.T) {
	for seed := range testaid.Seeds(t, 1000) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		attempts := 1 + random.IntN(maxAttempts)
		results := ""
		for len(results) < 150 {
			results += strings.Repeat(string("ooowcu"[random.IntN(6)]), 1+random.IntN(1+random.IntN(attempts+1)))
		}
		got := play(t, results, attempts)
		for i := attempts; i < len(results); i++ {
			if rule := brokenRule(results[:i+1], got[i-1], got[i], attempts); rule != "" {
				t.Fatalf("seed %d, %d attempts: %s:\n%s\n%s", seed, attempts, rule, results[:i+1], got[:i+1])
			}
		}
	}
}

// brokenRule returns the rule that forbids the step from before to now after results, or "".
func brokenRule(results string, before, now byte, attempts int) string {
	last := results[len(results)-attempts:]
	recent := results[max(0, len(results)-memory*attempts):]
	steady := strings.Trim(last, last[:1]) == ""
	keepsFailing := !strings.Contains(last, "o")
	mostlyFails := len(recent)-strings.Count(recent, "o") > memory*attempts/2
	recovered := strings.Contains(recent, strings.Repeat("o", attempts))
	switch {
	case steady && now != last[0]:
		return "a steady result counts"
	case now == 'o' && keepsFailing:
		return "any mix of failures is a problem"
	case now == 'o' && mostlyFails && !recovered:
		return "a check that mostly fails is a problem"
	case before == 'o' && now != 'o' && !keepsFailing && !mostlyFails:
		return "blips raise nothing"
	case before != 'o' && now == 'o' && !steady:
		return "only a steady recovery ends a problem"
	}
	return ""
}
