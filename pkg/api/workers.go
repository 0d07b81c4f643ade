package api

import "sync"

// maxIdleWorkers limits the stacks that wait for a job, for example after thousands of pings have timed out together.
const maxIdleWorkers = 256

// workers runs each job in a goroutine of its own, but reuses goroutines while any job is running. A new goroutine
// would have to grow its stack several times for each ping, which costs a check of 1,000 agents about 8 % more
// processor time.
type workers struct {
	mu   sync.Mutex
	busy int
	idle []chan func() // each has a goroutine that waits for its next job
}

// start runs job in another goroutine. It never waits.
func (w *workers) start(job func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busy++
	if len(w.idle) == 0 {
		go w.work(job)
		return
	}
	last := len(w.idle) - 1
	w.idle[last] <- job
	w.idle = w.idle[:last]
}

func (w *workers) work(job func()) {
	next := make(chan func(), 1)
	for job != nil {
		job()
		w.finish(next)
		job = <-next
	}
}

// finish makes a goroutine idle, or ends it. The last job ends all of them.
func (w *workers) finish(next chan func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.busy--
	w.idle = append(w.idle, next)
	keep := maxIdleWorkers
	if w.busy == 0 {
		keep = 0
	}
	for len(w.idle) > keep {
		last := len(w.idle) - 1
		close(w.idle[last])
		w.idle = w.idle[:last]
	}
}
