// Package releases lists and builds the earlier commits that the tests and the benchmark compare today's code with.
package releases

import "slices"

// Last is the last release, version 0.1.0. Only its programs run beside today's.
const Last = "e33f892b"

// All returns the commits whose data must open, oldest first: the first build with each layout of the data, and Last.
func All() []string {
	return []string{
		"d12ac39",  // format 1
		"ce9a265",  // format 2, Raft's data in raft/
		"bbdfedb",  // format 2, Raft's data in awa.db
		"ed740e50", // format 3
		Last,
	}
}

// Since returns one of All and the later ones. It panics for any other commit.
func Since(commit string) []string { return All()[index(commit):] }

// Before returns those of All that are older than one of them. It panics for any other commit.
func Before(commit string) []string { return All()[:index(commit)] }

func index(commit string) int {
	i := slices.Index(All(), commit)
	if i < 0 {
		panic(commit + " is not one of the tested builds")
	}
	return i
}
