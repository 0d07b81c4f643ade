package api

import (
	"testing"
	"testing/synctest"
)

// No job waits for another, and synctest fails if a goroutine outlives the last job.
func TestWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w workers
		last := make(chan struct{})
		w.start(func() { <-last })
		for range 2 { // new goroutines, then idle ones too
			const jobs = 2 * maxIdleWorkers
			running := make(chan struct{}, jobs)
			finish := make(chan struct{})
			for range jobs {
				w.start(func() {
					running <- struct{}{}
					<-finish
				})
			}
			synctest.Wait()
			if len(running) != jobs {
				t.Errorf("%d of %d jobs are running", len(running), jobs)
			}
			close(finish)
			synctest.Wait()
			if len(w.idle) != maxIdleWorkers {
				t.Errorf("%d goroutines are idle, want %d", len(w.idle), maxIdleWorkers)
			}
		}
		close(last)
	})
}
