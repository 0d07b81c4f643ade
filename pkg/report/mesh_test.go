package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

func TestMesh(t *testing.T) {
	// watched returns the ids in a range that agents of a long list watch.
	watched := func(first, nodes uint64) []uint64 {
		return slices.DeleteFunc(every(1, first, nodes), func(id uint64) bool { return !awa.WatchShareOf("", int(nodes)).Has(id) })
	}
	alive, untold := watched(2, 300)[0], watched(3+awa.MaxSees, 700)[0]
	odd := every(2, 101, 199)
	const alike, differ = " agents: they see all nodes alike\n", " agents: they do not see all nodes alike\n"
	for _, c := range []struct {
		st   status
		want string
	}{
		{cluster(3).from(1, 3, missing()), "3" + alike},
		{cluster(3).with(missing(), 1).with(missing(3), 2).with(missing(2), 3),
			"3" + differ + "n2 does not see n3\nn3 does not see n2\n"},
		{cluster(3).from(1, 2, missing()).with(unreachable(1), 3), "2" + differ + "n1 does not see n3\n"},
		{cluster(6).from(1, 3, missing(4, 5, 6)).from(4, 6, silent), "3" + alike + "no agent sees n4-n6\n"},
		{cluster(4).with(missing(), 1).with(missing(2), 3), "2" + differ + "n3 does not see n2\n"},
		{cluster(200).from(1, 200, missing(odd...)).with(missing(every(1, 100, 199)...), every(2, 1, 59)...).with(silent, odd...),
			"150" + differ + "no agent sees n101, n103, n105, n107, n109, n111, n113, n115, n117 and 41 more\n" +
				"n3, n5, n7, n9 and 25 more do not see n100, n102, n104, n106, n108 and 45 more\n"},
		// An agent says nothing of nodes after the last that it can name, or that it doesn't watch.
		{cluster(700).from(1, 2, missing(every(1, 3, 2+awa.MaxSees)...)).with(silent, untold),
			"2" + differ + fmt.Sprintf("no agent sees n%d\nn2 does not see n3-n514\n", untold)},
		{cluster(300).from(1, 100, missing(watched(101, 300)...)).from(101, 300, silent).
			with(missing(append(watched(101, 300), alive)...), 96),
			"100" + differ + fmt.Sprintf("no agent sees n101-n300\nn96 does not see n%d\n", alive)},
	} {
		r := judge(t, c.st, "")
		matches(t, written(t, "nagios", r, report.Options{Mesh: true}), "…\nViews of "+c.want)
		if r.Differs() != strings.Contains(c.want, differ) {
			t.Errorf("Differs is %t with %s", r.Differs(), c.want)
		}
	}
}
