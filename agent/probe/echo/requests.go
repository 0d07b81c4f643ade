package echo

import (
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

// maxReads limits the packets that are read from a socket in one go, so that a flood can't stop the pings. A receive
// buffer has room for fewer.
const maxReads = 4096

// requests matches replies to the requests that wait for them. It is safe for concurrent use.
type requests struct {
	mu      sync.Mutex
	pending map[token]request
	packet  [256]byte // has room for a reply with the longest IPv4 header
	control [64]byte  // has room for the time of its arrival
}

// request is an echo request that waits for its reply.
type request struct {
	to     address
	sent   time.Time
	answer chan<- time.Duration // gets the round-trip time if it has room
}

func (r *requests) add(req request) token {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := token(rand.Uint64())
	r.pending[t] = req
	return t
}

func (r *requests) remove(tokens ...token) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range tokens {
		delete(r.pending, t)
	}
}

// readReplies answers the requests whose replies are waiting in a socket.
func (r *requests) readReplies(fd int, proto protocol) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for range maxReads {
		n, controlSize, _, from, err := syscall.Recvmsg(fd, r.packet[:], r.control[:], 0)
		if err != nil {
			return
		}
		t, isReply := proto.parseReply(r.packet[:n])
		req, isOurs := r.pending[t]
		if isReply && isOurs && req.to.matches(addressOf(from)) {
			select {
			case req.answer <- roundTripOf(req.sent, r.control[:controlSize]):
			default: // another address of the host has answered
			}
		}
	}
}
