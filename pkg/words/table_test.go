package words_test

import (
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/words"
)

func fitted(t *testing.T, terminal int, rows [][]string) string {
	t.Helper()
	var out strings.Builder
	if err := words.NewTable(terminal, rows).Print(&out, rows); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTable(t *testing.T) {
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

func TestTable_fitsAndLosesNothing(t *testing.T) {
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

func TestTable_withoutTerminal(t *testing.T) {
	rows := [][]string{{"Name", "Site", "Labels"}, {"データベース", "", "a=b"}, {"", "x", ""}}
	const want = "Name          Site  Labels\nデータベース        a=b\n              x     \n"
	if got := fitted(t, 0, rows); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTable_colorsTakeNoRoom(t *testing.T) {
	row := []string{"a", "b", "c"}
	got := words.NewTable(7, [][]string{row}).PaintedLines(row, func(_ int, text string) string { return "<" + text + ">" })
	if !slices.Equal(got, []string{"<a>  <b>  <c>"}) {
		t.Errorf("got %q", got)
	}
}
