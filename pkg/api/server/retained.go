package server

import (
	"slices"
	"sync"
)

// maxRetained bounds the results of sweeps, lists and metrics that are in
// memory only because their readers have not read them yet, in bytes. All who
// ask at the same moment share one; readers who don't read could hold one each.
const maxRetained = 32 << 20

// nodeBytes is about what a node costs in the result of a sweep, in bytes: its
// status, what it said of itself, and the texts in both.
const nodeBytes = 1 << 10

// result is what answers are made of while they are sent. Results with the
// same key are one; without a key it is not counted.
type result struct {
	key    any
	weight int // bytes
}

// retained limits the results that answers under way hold in memory. When there
// are too many, the answers that are made of the oldest are given up: anyone who
// is still reading a result after so many newer ones is the slowest, and a new
// reader gets in however many don't read.
type retained struct {
	most int

	mu      sync.Mutex
	answers []*longBody // the oldest first
}

// enter counts an answer, and closes the connections of those whose results no longer fit.
func (r *retained) enter(newest *longBody) {
	if newest.shared.key == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	fits, total := map[any]bool{newest.shared.key: true}, newest.shared.weight
	for _, l := range slices.Backward(r.answers) {
		if _, counted := fits[l.shared.key]; !counted {
			total += l.shared.weight
			fits[l.shared.key] = total <= r.most
		}
		if !fits[l.shared.key] {
			l.conn.Close()
		}
	}
	r.answers = append(r.answers, newest)
}

// leave stops counting an answer.
func (r *retained) leave(done *longBody) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answers = slices.DeleteFunc(r.answers, func(l *longBody) bool { return l == done })
}
