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
		isUnwatched := func(id uint64) bool { return !awa.WatchShareOf("", int(nodes)).Has(id) }
		return slices.DeleteFunc(idRange(1, first, nodes), isUnwatched)
	}
	alive, unreported := watched(2, 300)[0], watched(3+awa.MaxSees, 700)[0]
	odd := idRange(2, 101, 199)
	const agree, differ = " agents: they agree on all nodes\n", " agents: they disagree on some nodes\n"
	for _, c := range []struct {
		st   status
		want string
	}{
		{cluster(3).withRange(1, 3, notSeeing()), "3" + agree},
		{cluster(3).with(notSeeing(), 1).with(notSeeing(3), 2).with(notSeeing(2), 3),
			"3" + differ + "n2 does not see n3\nn3 does not see n2\n"},
		{cluster(3).withRange(1, 2, notSeeing()).with(unreachable(1), 3), "2" + differ + "n1 does not see n3\n"},
		{cluster(6).withRange(1, 3, notSeeing(4, 5, 6)).withRange(4, 6, silent), "3" + agree + "no agent sees n4-n6\n"},
		{cluster(4).with(notSeeing(), 1).with(notSeeing(2), 3), "2" + differ + "n3 does not see n2\n"},
		{cluster(200).withRange(1, 200, notSeeing(odd...)).with(notSeeing(idRange(1, 100, 199)...), idRange(2, 1, 59)...).
			with(silent, odd...),
			"150" + differ + "no agent sees n101, n103, n105, n107, n109, n111, n113, n115, n117 and 41 more\n" +
				"n3, n5, n7, n9 and 25 more do not see n100, n102, n104, n106, n108 and 45 more\n"},
		// An agent's report covers neither the nodes beyond awa.MaxSees nor the nodes that it doesn't watch.
		{cluster(700).withRange(1, 2, notSeeing(idRange(1, 3, 2+awa.MaxSees)...)).with(silent, unreported),
			"2" + differ + fmt.Sprintf("no agent sees n%d\nn2 does not see n3-n514\n", unreported)},
		{cluster(300).withRange(1, 100, notSeeing(watched(101, 300)...)).withRange(101, 300, silent).
			with(notSeeing(append(watched(101, 300), alive)...), 96),
			"100" + differ + fmt.Sprintf("no agent sees n101-n300\nn96 does not see n%d\n", alive)},
	} {
		r := judge(t, c.st, "")
		assertMatch(t, render(t, "nagios", r, report.Options{Mesh: true}), "…\nViews of "+c.want)
		if r.Differs() != strings.Contains(c.want, differ) {
			t.Errorf("Differs is %t with %s", r.Differs(), c.want)
		}
	}
}
