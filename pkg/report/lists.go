package report

import (
	"cmp"
	"slices"
)

// filter returns the elements that match.
func filter[T any](all []T, match func(T) bool) (found []T) {
	for _, v := range all {
		if match(v) {
			found = append(found, v)
		}
	}
	return found
}

// count returns how many elements match.
func count[T any](all []T, match func(T) bool) (n int) {
	for _, v := range all {
		if match(v) {
			n++
		}
	}
	return n
}

// each returns the results of f for all elements.
func each[T, R any](all []T, f func(T) R) (results []R) {
	for _, v := range all {
		results = append(results, f(v))
	}
	return results
}

// groupBy groups elements by key, in order of first appearance.
func groupBy[T any, K comparable](all []T, key func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, v := range all {
		k := key(v)
		if _, known := index[k]; !known {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], v)
	}
	return groups
}

// largestFirst sorts groups by their size, and returns them.
func largestFirst[T any](groups [][]T) [][]T {
	slices.SortStableFunc(groups, func(a, b []T) int { return cmp.Compare(len(b), len(a)) })
	return groups
}
