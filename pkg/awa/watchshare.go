package awa

import "hash/fnv"

const (
	// WatchAllMost is the largest number of agents among which each pings all others itself.
	WatchAllMost = 250
	// WatchShareSize is roughly how many nodes an agent pings itself in a larger list.
	WatchShareSize = 100
)

// WatchShare is the subset of a list that an agent pings itself. Anyone can compute it from the agent's uid, the
// node ids and the list size, and it changes little when a node is added or removed. Shares are spread evenly over
// the list, so news from one agent reaches all others in a few hops. It uses rendezvous hashing (Thaler and
// Ravishankar, 1998).
type WatchShare struct{ seed, most uint64 }

// WatchShareOf returns the share of the agent with the given uid in a list of the given size.
func WatchShareOf(uid string, nodes int) WatchShare {
	if nodes <= WatchAllMost {
		return WatchShare{most: ^uint64(0)}
	}
	h := fnv.New64a()
	h.Write([]byte(uid)) // never fails
	return WatchShare{h.Sum64(), ^uint64(0) / uint64(nodes) * WatchShareSize}
}

// Has reports whether the node with an id belongs to the share.
func (s WatchShare) Has(id uint64) bool { return mix(s.seed^mix(id)) <= s.most }

// mix spreads a number over all 64 bits (SplitMix64, by Steele, Lea and Flood, 2014).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
