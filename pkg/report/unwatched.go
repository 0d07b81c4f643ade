package report

import (
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// unwatched adds, with -v, the file systems whose failure an agent would miss. They change no state. Servers with the same
// ones share a line, and only -vv shows more than a few lines.
func (t *table) unwatched(r Result) {
	if t.o.Verbose == 0 || r.Status == nil {
		return
	}
	points := func(n awa.NodeStatus) string { return strings.Join(n.Self.Unwatched, ", ") }
	all := groupBy(filter(r.Status.Nodes, func(n awa.NodeStatus) bool { return n.Self != nil && points(n) != "" }), points)
	for i, same := range all {
		if i == few && t.o.Verbose < 2 {
			rest := words.Count(len(slices.Concat(all[i:]...)), "more server")
			t.addSentence("", "and unwatched file systems on "+rest+t.howToSeeAll())
			return
		}
		mounts := words.CutBytes(plain(points(same[0])), maxText, "...")
		t.addSentence("", "not watched for failures on "+namesText(same, maxWhy)+": "+mounts)
	}
}
