package report_test

import (
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestNotes_localChecks(t *testing.T) {
	st := allSeeing(app(200)).withRange(1, 198, checked("disk", awa.CheckOK, "")).with(silent, 200)
	got := render(t, "table", judge(t, st, ""), report.Options{Verbose: 2})
	assertMatch(t, got, "…\nLocal check disk passes on app001-app198, and is missing on app199\n…")
}
