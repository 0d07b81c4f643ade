package report_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/report"
)

func ExampleSelection() {
	db, err := report.ParseGlob("db*")
	if err != nil {
		fmt.Println(err)
		return
	}
	r := report.Evaluate(exampleStatus(), report.Selection{Exclude: []report.Glob{db}}, report.Rules{}, time.Now())
	fmt.Println(r.Text())
	// Output:
	// 1 node online
}

func TestSelection(t *testing.T) {
	const none = "AWA UNKNOWN - none of the 18 nodes is selected by "
	st := site("N%d", 18)
	for settings, want := range map[string]string{
		"node=n5 node=N5 node=n2":                           "N2 N5 ",
		"label=rack=r2 label=env=prod":                      "N13 N14 N15 ",
		"label=rack=r2 label=env=PROD":                      none + "--label rack=r2 --label env=PROD: see awa-agent node list…",
		"label=role=db":                                     none + "--label role=db: …",
		"exclude=n1* exclude=N[2-4] exclude=5":              "N5 N6 N7 N8 N9 ",
		"node=n1 node=n2 node=n13 label=rack=r1 exclude=n2": "N1 ",
		"node=n1 exclude=n?":                                none + "--node n1 --exclude n?: …",
		"node=n1 node=n19":                                  "AWA UNKNOWN - n19 is not on the node list of N1: …",
		strings.Repeat("node=x ", 99):                       "… x, x, …, x and 69 more are not on the node list of N1: …",
	} {
		r := judge(t, st, settings)
		assertMatch(t, cmp.Or(strings.ReplaceAll(render(t, "names", r, report.Options{}), "\n", " "), r.Headline()), want)
	}
}

func TestParseGlob(t *testing.T) {
	for _, s := range []string{"*", "web*", "n?", "n[1-3]", "[^a]*", "n[1,3]*", `a\*`, "plain"} {
		if got, err := report.ParseGlob(s); got.String() != s || err != nil {
			t.Errorf("%q is %v, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "[", "n[1-", "a[]", `a\`, "[a-]", "test*,dev*", "n[1-3], m*",
		"test* dev*", "n{1,2}", "'n*'"} {
		want := fmt.Sprintf("%q is not a pattern for names: write one such as web*, db? or n[1-3]", s)
		if got, err := report.ParseGlob(s); err == nil || err.Error() != want {
			t.Errorf("%q is %v, %v", s, got, err)
		}
	}
}

// Labels must not change, because users' graphs depend on them.
func TestRTTLabel(t *testing.T) {
	for name, want := range map[string]string{
		"web1":                       "rtt-web1",
		"Web1":                       "rtt-Web1",
		"fifteen-letters":            "rtt-fifteen-letters",
		"sixteen-letters1":           "rtt-sixtee~5mpbunpw",
		"web-server-production-0001": "rtt-web-se~bkcja5o6",
		"web-server-production-0002": "rtt-web-se~ts6q6yhl",
		"WEB-server-production-0001": "rtt-WEB-se~bkcja5o6",
		"max":                        "rtt-max",
	} {
		if got := report.RTTLabel(name); got != want {
			t.Errorf("%s becomes %s, want %s", name, got, want)
		}
	}
	labels := map[string]bool{}
	for i := range 100_000 {
		labels[report.RTTLabel(fmt.Sprintf("web-server-production-%06d", i))] = true
	}
	if len(labels) != 100_000 {
		t.Errorf("100000 names have %d labels", len(labels))
	}
}
