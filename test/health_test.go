package test

import (
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// TestHealth_everywhere looks for each health code in its document, with its state by
// default, and in an alert of its own.
func TestHealth_everywhere(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		t.Helper()
		b, err := os.ReadFile(path)
		testaid.NoError(t, err)
		return string(b)
	}
	document, rules := read("../docs/health-codes.md"), read("../packaging/prometheus/are-we-alive.rules.yml")
	for _, code := range awa.HealthCodes() {
		want := "\n## " + string(code) + "\n\n" + strings.ToUpper(string(code.Severity())) + ". "
		if !strings.Contains(document, want) {
			t.Errorf("docs/health-codes.md has no section that begins with %q", want)
		}
		if want := "          code: " + string(code) + "\n"; !strings.Contains(rules, want) {
			t.Errorf("no alert has the label %q", want)
		}
	}
}
