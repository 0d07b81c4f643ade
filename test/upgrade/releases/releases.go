// Package releases lists and builds the released commits, which the tests and the benchmark compare today's code with.
package releases

import (
	"slices"

	"are-we-alive/test/support/testaid"
)

// builds lists the released commits, oldest first, with the layout of their data. A new release needs only a row at the end.
var builds = []struct{ commit, layout string }{
	{"d12ac39", "format 1"},
	{"ce9a265", "format 2, Raft's data in raft/"},
	{"bbdfedb", "format 2, Raft's data in awa.db"},
	{"ed740e50", "format 3"},
	{"a4934b3e", "format 3"},
	{"c1abc7e2", "format 3"},
	{"ebf3cfec", "format 3"},
	{"14dfbe90", "format 3"},
	{"7b5b806e", "format 3"},
	{"54dbc564", "format 3"},
	{"34ab74e1", "format 3"},
}

// All returns the released commits, oldest first.
func All() (commits []string) {
	for _, b := range builds {
		commits = append(commits, b.commit)
	}
	return commits
}

// Tested returns the versions that this run tests. To save time, it drops each release that is neither the oldest of its
// layout nor one of the two newest, except in make release-test. It keeps versions that aren't releases, such as "today".
func Tested(versions []string) []string {
	if testaid.Release() {
		return versions
	}
	return slices.DeleteFunc(slices.Clone(versions), func(version string) bool {
		i := slices.Index(All(), version)
		return i > 0 && i < len(builds)-2 && builds[i].layout == builds[i-1].layout
	})
}

// Since returns a released commit and all later ones. It panics if the commit is not a release.
func Since(commit string) []string { return All()[index(commit):] }

// Before returns the releases that are older than a released commit. It panics if the commit is not a release.
func Before(commit string) []string { return All()[:index(commit)] }

func index(commit string) int {
	i := slices.Index(All(), commit)
	if i < 0 {
		panic(commit + " is not a released commit")
	}
	return i
}
