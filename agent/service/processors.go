package service

import (
	"os"
	"runtime"
	"sync"
)

const (
	// fewProcessors is enough for an agent with a short list. Each further processor costs memory, and processor time
	// for threads that look for work.
	fewProcessors = 4
	// mostNodesForFew is the longest list that fewProcessors serve. A first check makes a TLS handshake with each agent,
	// so with a longer list the limit would slow it down.
	mostNodesForFew = 250
)

// limitProcessors lowers GOMAXPROCS to fewProcessors, unless the user has set that variable. It leaves the environment
// alone, because scripts and local checks inherit it.
//
// The caller passes each size of the node list to onListSize. The first size above mostNodesForFew lifts the limit until
// the process ends.
func limitProcessors() (onListSize func(nodes int)) {
	if os.Getenv("GOMAXPROCS") != "" || runtime.GOMAXPROCS(0) <= fewProcessors {
		return func(int) {}
	}
	runtime.GOMAXPROCS(fewProcessors)
	lift := sync.OnceFunc(runtime.SetDefaultGOMAXPROCS)
	return func(nodes int) {
		if nodes > mostNodesForFew {
			lift()
		}
	}
}
