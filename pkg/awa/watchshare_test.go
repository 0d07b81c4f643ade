package awa_test

import (
	"fmt"
	"testing"

	"are-we-alive/pkg/awa"
)

// Each agent watches about WatchShareSize nodes, and each node is watched by about that many agents.
func TestWatchShare_even(t *testing.T) {
	const n = 10_000
	watchers := make([]int, n+1)
	for i := range n {
		size := 0
		share := awa.WatchShareOf(uidOf(i), n)
		for id := range n + 1 {
			if share.Has(uint64(id)) {
				watchers[id]++
				size++
			}
		}
		if size < awa.WatchShareSize/2 || size > awa.WatchShareSize*3/2 {
			t.Fatalf("agent %d watches %d nodes", i, size)
		}
	}
	for id, all := range watchers {
		if all < awa.WatchShareSize/2 || all > awa.WatchShareSize*3/2 {
			t.Fatalf("node %d is watched by %d agents", id, all)
		}
	}
}

// uidOf returns the uid of agent number i.
func uidOf(i int) string { return fmt.Sprintf("%032x", i) }

// In a short list, every agent watches every node.
func TestWatchShare_short(t *testing.T) {
	for _, nodes := range []int{0, 1, awa.WatchAllMost} {
		for id := range uint64(1000) {
			if !awa.WatchShareOf(uidOf(1), nodes).Has(id) {
				t.Fatalf("node %d of %d is not watched", id, nodes)
			}
		}
	}
}
