package echo

import (
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

const (
	// sendBuffer is the most that Linux grants by default. It has room for about 500 requests.
	sendBuffer = 208 << 10
	// receiveBuffer is silently capped at net.core.rmem_max.
	receiveBuffer = 1 << 20
	// writesPerRead is how many requests are written before the replies are read. A receive buffer of Linux's default
	// size has room for 100 to 500 replies, depending on the network card.
	writesPerRead = 32
	// maxWriters limits the sending sockets of each address family.
	maxWriters = 32
	// renewEvery is how long an echo identifier is used. A router keeps a NAT entry, even a wrong one, for as long as
	// requests with its identifier keep coming.
	renewEvery = 30 * time.Second
)

// sockets are the ICMP sockets of one address family. They are opened when they are needed, and are safe for concurrent
// use.
//
// A request to a dead address on the local network stays in its socket's send buffer for 3 s, until ARP gives up. A
// full buffer rejects requests to living hosts too, so another socket is added whenever all are full.
//
// A ping socket receives the replies to its own requests, so each one is both a writer and a reader. Every raw socket
// would receive all replies, so only one of them is a reader.
type sockets struct {
	proto protocol
	open  opener
	read  func(fd int, proto protocol) // reads the packets that are waiting in a socket

	mu      sync.Mutex
	kind    int // syscall.SOCK_DGRAM for ping sockets, or syscall.SOCK_RAW
	readers []reader
	retired int // how many of the first readers only wait for replies with the previous identifier
	writers []int
	current int // the index of the writer to try first
	id, seq uint16
	renewed time.Time // when id was chosen
}

func newSockets(proto protocol, open opener, read func(fd int, proto protocol)) *sockets {
	return &sockets{proto: proto, open: open, read: read, id: uint16(rand.Uint32())}
}

// write sends one request. It never waits for room in a buffer.
func (s *sockets) write(to address, t token) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.renewed) >= renewEvery {
		s.renew()
	}
	if len(s.readers) == s.retired {
		if err := s.openFirst(); err != nil {
			return OpenError(err)
		}
	}
	s.seq++
	if s.seq%writesPerRead == 0 {
		s.readAllLocked()
	}
	packet, err := s.proto.marshalRequest(s.id, s.seq, t)
	if err != nil {
		return err
	}
	for range s.writers {
		err := syscall.Sendto(s.writers[s.current], packet, 0, to.sockaddr())
		isFull := err == syscall.EAGAIN || err == syscall.ENOBUFS // of a ping socket and a raw socket
		if !isFull {
			return err
		}
		s.current = (s.current + 1) % len(s.writers)
	}
	return s.writeToNew(packet, to)
}

// readAll reads the packets that have arrived, without waiting for the poller to report them.
func (s *sockets) readAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readAllLocked()
}

func (s *sockets) readAllLocked() {
	for _, r := range s.readers {
		s.read(r.fd, s.proto)
	}
}

// renew changes the echo identifier. The kernel gives a ping socket one for life, so those sockets are replaced.
func (s *sockets) renew() {
	s.renewed = time.Now()
	s.id++
	for _, r := range s.readers[:s.retired] {
		r.close()
	}
	s.readers = s.readers[s.retired:]
	s.retired = 0
	if s.kind == syscall.SOCK_DGRAM {
		s.retired = len(s.readers)
		s.writers = nil
		s.current = 0
	}
}

// openFirst opens the first reader, which decides the kind of all sockets.
func (s *sockets) openFirst() error {
	fd, kind, err := openEither(s.open, s.proto)
	if err != nil {
		return err
	}
	s.kind = kind
	s.addReader(fd)
	if kind == syscall.SOCK_RAW {
		tuneRawReader(fd, s.proto)
	} else {
		s.writers = append(s.writers, fd)
	}
	return nil
}

// writeToNew sends a packet through a new socket. It keeps the socket only if that succeeds, because ENOBUFS also has
// causes that more sockets don't cure, such as a full ARP table.
func (s *sockets) writeToNew(packet []byte, to address) error {
	if len(s.writers) == maxWriters {
		return errBuffersFull
	}
	fd, err := s.open(s.proto, s.kind)
	if err != nil {
		return OpenError(err)
	}
	if s.kind == syscall.SOCK_RAW {
		tuneRawWriter(fd, s.proto)
	}
	if err := syscall.Sendto(fd, packet, 0, to.sockaddr()); err != nil {
		syscall.Close(fd)
		return err
	}
	s.current = len(s.writers)
	s.writers = append(s.writers, fd)
	if s.kind == syscall.SOCK_DGRAM {
		s.addReader(fd)
	}
	return nil
}

func (s *sockets) addReader(fd int) {
	s.readers = append(s.readers, startReader(fd, func() { s.read(fd, s.proto) }))
}

func (s *sockets) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.readers {
		r.close()
	}
	if s.kind == syscall.SOCK_RAW {
		for _, fd := range s.writers {
			syscall.Close(fd)
		}
	}
	s.readers = nil
	s.writers = nil
}

// opener is the type of openSocket, which tests replace.
type opener func(proto protocol, kind int) (fd int, err error)

// openEither opens a ping socket if possible, and otherwise a raw socket.
func openEither(open opener, proto protocol) (fd, kind int, err error) {
	fd, err = open(proto, syscall.SOCK_DGRAM)
	if err == nil || isShortage(err) {
		return fd, syscall.SOCK_DGRAM, err
	}
	fd, err = open(proto, syscall.SOCK_RAW)
	return fd, syscall.SOCK_RAW, err
}

// openSocket opens an ICMP socket. Unlike icmp.ListenPacket, it can't leak the socket to a program that is being started.
func openSocket(proto protocol, kind int) (int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(proto.domain, kind, proto.request.Protocol())
	if err != nil {
		return -1, err
	}
	syscall.CloseOnExec(fd)
	if err := syscall.SetNonblock(fd, true); err != nil {
		syscall.Close(fd)
		return -1, err
	}
	// The defaults work too, so errors are ignored.
	syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, sendBuffer)
	syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUF, receiveBuffer)
	syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_TIMESTAMP, 1)
	return fd, nil
}
