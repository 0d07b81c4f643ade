package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestComplete takes the profile of a real run, in which the second of three
// cases is chosen.
func TestComplete(t *testing.T) {
	testaid.Slow(t)
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range map[string]string{
		"go.mod": "module m\n",
		"m.go": `package m

const Day = 24 * 3600

var f = func(a int) bool { return a == 1 }

func F(n int) string {
	switch {
	case n > 10:
		return "big"
	case n > 5:
		return "middle"
	case n > 0:
		return "small"
	}
	return ""
}
`,
		"m_test.go": "package m\n\nimport \"testing\"\n\nfunc Test(t *testing.T) { F(7) }\n",
	} {
		testaid.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	profile := filepath.Join(dir, "profile")
	cmd := exec.Command("go", "test", "-cover", "-coverprofile", profile, ".")
	cmd.Env = append(os.Environ(), "GOFLAGS=", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v, want success: %s", cmd, err, out)
	}
	before, err := os.ReadFile(profile)
	testaid.NoError(t, err)
	testaid.NoError(t, complete(profile))
	after, err := os.ReadFile(profile)
	testaid.NoError(t, err)
	got, ok := strings.CutPrefix(string(after), string(before))
	want := "m/m.go:3.16,3.17 1 1\n" + "m/m.go:9.9,9.10 1 1\n" + "m/m.go:11.9,11.10 1 1\n"
	if !ok || got != want {
		t.Errorf("added\n%swant the constant and the two conditions that were tried:\n%s", got, want)
	}
}
