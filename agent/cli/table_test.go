package cli

import (
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

func fitted(t *testing.T, terminal int, rows [][]string) string {
	t.Helper()
	var out strings.Builder
	testaid.NoError(t, newLayout(terminal, rows).print(&out, rows))
	return out.String()
}

func TestLayout(t *testing.T) {
	rows := [][]string{
		{"Id", "Name", "Labels"},
		{"1", "web1", ""},
		{"2", "printer", "site=annex (no agent) (under maintenance until it is back)"},
	}
	for terminal, want := range map[int]string{
		80: "2   printer  site=annex (no agent) (under maintenance until it is back)\n",
		50: "2   printer  site=annex (no agent) (under\n               maintenance until it is back)\n",
		40: "2   printer\n    site=annex (no agent) (under\n      maintenance until it is back)\n",
	} {
		want = "Id  Name     Labels\n1   web1\n" + want
		if got := fitted(t, terminal, rows); got != want {
			t.Errorf("in %d columns, got\n%swant\n%s", terminal, got, want)
		}
	}
}

func TestLayout_fitsAndLosesNothing(t *testing.T) {
	long := "ip-10-0-4-117.eu-central-1.compute.internal"
	rows := [][]string{
		{"Id", "Name", "Host", "Port", "Labels"},
		{"1", "web1", "10.0.0.1", "25483", "role=データベース site=東京 (no agent, from /etc/hosts)"},
		{"20", long, long, "22,443", "cluster=" + long + " a=b"},
		{"", "", "", "", "last"},
	}
	want := strings.Fields(strings.Join(slices.Concat(rows...), " "))
	for terminal := 1; terminal < 200; terminal++ {
		got := fitted(t, terminal, rows)
		for line := range strings.Lines(got) {
			if terminal >= 8 && words.Width(strings.TrimSuffix(line, "\n")) > terminal {
				t.Fatalf("%q is wider than %d columns", line, terminal)
			}
		}
		keepsWords := slices.Equal(strings.Fields(got), want)
		keepsLetters := strings.Join(strings.Fields(got), "") == strings.Join(want, "")
		if !keepsLetters || (terminal >= 60 && !keepsWords) {
			t.Fatalf("in %d columns, words are lost or broken:\n%s", terminal, got)
		}
	}
	if got := fitted(t, 80, rows); !strings.Contains(got, "\n1   web1  10.0.0.1  25483   role=") {
		t.Errorf("one long name moves the other rows:\n%s", got)
	}
}

func TestEventTable_repeatsItsHeaderIfAColumnMoves(t *testing.T) {
	var out strings.Builder
	rows := eventTable{fitted: layout{terminal: 80}}
	for _, name := range []string{"web1", "db1", "printer", "web1"} {
		testaid.NoError(t, rows.print(&out, []awa.Event{{Node: name, Kind: awa.EventOffline}}))
		testaid.NoError(t, rows.print(&out, nil))
	}
	if got := out.String(); strings.Count(got, "When") != 2 || !strings.HasSuffix(got, "web1     offline\n") {
		t.Errorf("got\n%swant 2 headers, and columns that don't shrink", got)
	}
}
