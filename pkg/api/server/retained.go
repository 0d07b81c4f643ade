package server

import (
	"slices"
	"sync"
)

// maxRetained limits the bytes of sweep results, lists and metrics that stay in memory only for slow clients.
// Concurrent requests share a result, but each client that doesn't read could pin a different one.
const maxRetained = 32 << 20

// nodeBytes is the approximate size of one node in a sweep result: its status, its ping answer and their texts.
const nodeBytes = 1 << 10

// result is the data behind an answer being sent. Results with the same key count once; a nil key is not counted.
type result struct {
	key    any
	weight int // bytes
}

// retained limits the memory that unfinished answers pin. Over the limit, it aborts the answers with the oldest
// results, whose clients are the slowest. So clients that don't read can't keep new ones out.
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
