package alias

import (
	"cmp"
	"context"
	"slices"
	"sync"
)

// maxComparisons is how many pairs are compared at a time, so that the name server isn't flooded.
const maxComparisons = 128

// Server is an entry of a list.
type Server struct{ Name, Host string }

// Pair is two entries whose names can mean one server.
type Pair struct {
	First, Second int   // indexes of the entries; First is the lower one
	Same          bool  // see Resolver.SameMachine
	Err           error // why their hosts couldn't be compared
}

// Pairs finds the entries whose names match, or differ only in case or a trailing dot, and compares the hosts of the
// wanted pairs. It looks up no other host, and returns when ctx ends. The result is sorted by Second, then by First.
func (r Resolver) Pairs(ctx context.Context, servers []Server, wanted func(Pair) bool) []Pair {
	pairs := slices.DeleteFunc(pairsByName(servers), func(p Pair) bool { return !wanted(p) })
	slots := make(chan struct{}, maxComparisons)
	var running sync.WaitGroup
	for i := range pairs {
		p := &pairs[i]
		slots <- struct{}{}
		running.Go(func() {
			p.Same, p.Err = r.SameMachine(ctx, servers[p.First].Host, servers[p.Second].Host)
			<-slots
		})
	}
	running.Wait()
	return pairs
}

func pairsByName(servers []Server) (pairs []Pair) {
	byName := map[string][]int{}
	for i, s := range servers {
		name := normalized(s.Name)
		for _, earlier := range byName[name] {
			pairs = append(pairs, Pair{First: earlier, Second: i})
		}
		byName[name] = append(byName[name], i)
	}
	for full, s := range servers {
		if !Match(Short(s.Name), s.Name) {
			continue
		}
		for _, short := range byName[Short(s.Name)] {
			pairs = append(pairs, Pair{First: min(short, full), Second: max(short, full)})
		}
	}
	slices.SortFunc(pairs, func(a, b Pair) int { return cmp.Or(a.Second-b.Second, a.First-b.First) })
	return pairs
}
