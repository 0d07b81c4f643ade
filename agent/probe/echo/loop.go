package echo

import (
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
)

const (
	// reviewEvery is how often pending pings are checked for a due request or an ended context. One pass over all of
	// them costs less than a timer and a callback for each.
	reviewEvery = 10 * time.Millisecond
	// writesPerRead is how many requests are written before the replies are read. A receive buffer of Linux's default
	// size has room for 100 to 500 replies, depending on the network card.
	writesPerRead = 32
	// maxReads limits the packets that are read from a socket in one go, so that a flood can't stop the loop.
	maxReads = 4096
)

// loop owns the sockets and the pending pings. It doesn't use Go's network poller, which would wake a thread for
// almost every packet, and would block all requests while one send buffer is full.
type loop struct {
	inbox  *inbox
	v4, v6 *sockets

	pending      []*ping // includes those that have finished since the last review
	requests     map[token]request
	nextReview   time.Time
	unreadWrites int // the writes since the last read

	polled []unix.PollFd // reused by receive
	packet [256]byte     // has room for a reply with the longest IPv4 header
}

// request is an echo request that was sent.
type request struct {
	ping *ping
	to   address
	sent time.Time
}

func newLoop(in *inbox, open opener) *loop {
	return &loop{inbox: in, v4: newSockets(icmp4(), open), v6: newSockets(icmp6(), open), requests: map[token]request{}}
}

// run sends and receives until the inbox is stopped.
func (l *loop) run() {
	defer l.close()
	for {
		started, stopped := l.inbox.take()
		l.pending = append(l.pending, started...)
		if stopped {
			return
		}
		for _, p := range started {
			l.send(p)
		}
		switch {
		case len(started) > 0:
			l.receive(0)
		case len(l.pending) > 0:
			l.receive(max(0, int(time.Until(l.nextReview).Milliseconds())+1))
		default:
			l.receive(-1)
		}
		if !time.Now().Before(l.nextReview) {
			l.review()
		}
	}
}

// send writes a request to each address of p. If none can be sent and a retry won't help, p fails immediately.
func (l *loop) send(p *ping) {
	if p.ctx.Err() != nil {
		return
	}
	now := time.Now()
	p.retryAt = now.Add(retryEvery)
	worthRetrying := false
	for _, to := range p.addrs {
		if err := l.write(request{ping: p, to: to, sent: now}); err != nil {
			if !errors.Is(p.failure, awa.ErrCantPing) { // the address that was not tried may work
				p.failure = err
			}
			worthRetrying = worthRetrying || isShortage(err)
		}
	}
	if p.isSent() {
		p.sent()
	} else if !worthRetrying {
		l.finish(p, 0, SendError(p.failure))
	}
	if l.unreadWrites >= writesPerRead {
		l.receive(0)
	}
}

func (l *loop) write(r request) error {
	p := r.ping
	family := l.v6
	if r.to.ip.Is4() {
		family = l.v4
	}
	t := token(rand.Uint64())
	if err := family.write(r.to, t); err != nil {
		return err
	}
	l.unreadWrites++
	l.requests[t] = r
	p.tokens = append(p.tokens, t)
	return nil
}

// receive waits for a packet or a new ping, and reads all packets. A negative timeout means no limit.
func (l *loop) receive(timeoutMS int) {
	l.unreadWrites = 0
	l.polled = append(l.polled[:0], unix.PollFd{Fd: int32(l.inbox.readEnd), Events: unix.POLLIN})
	for _, readers := range [][]int{l.v4.readers, l.v6.readers} {
		for _, fd := range readers {
			l.polled = append(l.polled, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
		}
	}
	_, err := unix.Poll(l.polled, timeoutMS)
	for i, polled := range l.polled {
		switch {
		case err == nil && polled.Revents == 0: // after an interrupted poll, any socket may be readable
		case i == 0:
			l.inbox.drain()
		case i <= len(l.v4.readers):
			l.read(int(polled.Fd), l.v4.proto)
		default:
			l.read(int(polled.Fd), l.v6.proto)
		}
	}
}

// read finishes the pings whose replies are waiting in a socket.
func (l *loop) read(fd int, proto protocol) {
	for range maxReads {
		n, from, err := syscall.Recvfrom(fd, l.packet[:], 0)
		if err != nil {
			return
		}
		t, isReply := proto.parseReply(l.packet[:n])
		if !isReply {
			continue
		}
		r, isOurs := l.requests[t]
		if isOurs && r.to.matches(addressOf(from)) {
			l.finish(r.ping, time.Since(r.sent), nil)
		}
	}
}

// review retries the requests that could not be sent, and finishes the pings whose contexts have ended.
func (l *loop) review() {
	now := time.Now()
	var ended []*ping
	for _, p := range l.pending {
		switch {
		case p.finished:
		case p.ctx.Err() != nil:
			ended = append(ended, p)
		case !p.isSent() && !now.Before(p.retryAt):
			l.send(p)
		}
	}
	if len(ended) > 0 {
		l.receive(0) // a reply that has arrived counts, even if this process was too busy to read it in time
	}
	for _, p := range ended {
		if !p.finished {
			l.finish(p, 0, p.unanswered())
		}
	}
	l.pending = slices.DeleteFunc(l.pending, func(p *ping) bool { return p.finished })
	l.nextReview = now.Add(reviewEvery)
}

func (l *loop) finish(p *ping, rtt time.Duration, err error) {
	p.finished = true
	for _, t := range p.tokens {
		delete(l.requests, t)
	}
	p.done(rtt, err)
}

// close fails the pending pings and closes all descriptors.
func (l *loop) close() {
	for _, p := range l.pending {
		if !p.finished {
			l.finish(p, 0, cantPing(net.ErrClosed))
		}
	}
	l.v4.close()
	l.v6.close()
	l.inbox.close()
}
