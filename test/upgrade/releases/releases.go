// Package releases lists and builds the released commits, which the tests and the benchmark compare today's code with.
package releases

import "slices"

// All returns the released commits, oldest first. A new release needs only a row at the end.
func All() []string {
	return []string{
		"d12ac39",  // awa.db in format 1
		"ce9a265",  // awa.db in format 2, Raft's data in raft/
		"bbdfedb",  // awa.db in format 2, Raft's data in awa.db
		"ed740e50", // awa.db in format 3
		"a4934b3e", // awa.db in format 3
		"c1abc7e2", // awa.db in format 3
		"ebf3cfec", // awa.db in format 3
	}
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
