package echo

import (
	"sync"
	"syscall"
)

// inbox passes new pings to the loop. The loop waits in poll(2), so a pipe wakes it. It is safe for concurrent use.
type inbox struct {
	readEnd, writeEnd int

	mu      sync.Mutex
	pings   []*ping
	asleep  bool // the loop has found the inbox empty, and nothing was written to the pipe since
	stopped bool
}

func newInbox() (*inbox, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	var ends [2]int
	if err := syscall.Pipe(ends[:]); err != nil {
		return nil, err
	}
	in := &inbox{readEnd: ends[0], writeEnd: ends[1]}
	for _, fd := range ends {
		if err := prepare(fd); err != nil {
			in.close()
			return nil, err
		}
	}
	return in, nil
}

// put adds a ping. It must not be called after stop.
func (in *inbox) put(p *ping) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.pings = append(in.pings, p)
	in.wake()
}

// stop tells the loop to end.
func (in *inbox) stop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.stopped = true
	in.wake()
}

func (in *inbox) wake() {
	if in.asleep {
		in.asleep = false
		syscall.Write(in.writeEnd, []byte{0}) // fails only if the pipe is full, which wakes the loop too
	}
}

// take removes and returns all pings. If there are none, the next put or stop makes readEnd readable.
func (in *inbox) take() (pings []*ping, stopped bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	pings = in.pings
	in.pings = nil
	in.asleep = len(pings) == 0
	return pings, in.stopped
}

// drain empties the pipe.
func (in *inbox) drain() {
	var discard [16]byte
	syscall.Read(in.readEnd, discard[:])
}

func (in *inbox) close() {
	syscall.Close(in.readEnd)
	syscall.Close(in.writeEnd)
}
