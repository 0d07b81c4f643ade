package echo

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

const (
	// sendBuffer is the most that Linux grants by default. It has room for about 500 requests.
	sendBuffer = 208 << 10
	// receiveBuffer is silently capped at net.core.rmem_max.
	receiveBuffer = 1 << 20
	// maxWriters limits the sending sockets of each address family.
	maxWriters = 32
	// renewEvery is how long an echo identifier is used. A router keeps a NAT entry, even a wrong one, for as long as
	// requests with its identifier keep coming.
	renewEvery = 30 * time.Second
)

// sockets are the ICMP sockets of one address family. They are opened when they are needed.
//
// A request to a dead address on the local network stays in its socket's send buffer for 3 s, until ARP gives up. A
// full buffer rejects requests to living hosts too, so another socket is added whenever all are full.
//
// A ping socket receives the replies to its own requests, so each one is both a writer and a reader. Every raw socket
// would receive all replies, so only one of them is a reader.
type sockets struct {
	proto protocol
	open  opener

	kind    int // syscall.SOCK_DGRAM for ping sockets, or syscall.SOCK_RAW
	readers []int
	writers []int
	current int // the index of the writer to try first
	id, seq uint16
	renewed time.Time // when id was chosen
	retired []int     // readers that only wait for replies with the previous identifier
}

func newSockets(proto protocol, open opener) *sockets {
	return &sockets{proto: proto, open: open, id: uint16(rand.Uint32())}
}

// write sends one request. It never blocks.
func (s *sockets) write(to address, t token) error {
	if time.Since(s.renewed) >= renewEvery {
		s.renew()
	}
	if len(s.readers) == len(s.retired) {
		if err := s.openFirst(); err != nil {
			return OpenError(err)
		}
	}
	s.seq++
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

// renew changes the echo identifier. The kernel gives a ping socket one for life, so those sockets are replaced.
func (s *sockets) renew() {
	s.renewed = time.Now()
	s.id++
	for _, fd := range s.retired {
		syscall.Close(fd)
	}
	s.readers = slices.DeleteFunc(s.readers, func(fd int) bool { return slices.Contains(s.retired, fd) })
	s.retired = nil
	if s.kind == syscall.SOCK_DGRAM {
		s.retired = s.writers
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
	s.readers = append(s.readers, fd)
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
		s.readers = append(s.readers, fd)
	}
	return nil
}

func (s *sockets) close() {
	for _, fd := range s.readers {
		syscall.Close(fd)
	}
	for _, fd := range s.writers {
		if !slices.Contains(s.readers, fd) {
			syscall.Close(fd)
		}
	}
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
	if err := prepare(fd); err != nil {
		syscall.Close(fd)
		return -1, err
	}
	// The default sizes work too, so errors are ignored.
	syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, sendBuffer)
	syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_RCVBUF, receiveBuffer)
	return fd, nil
}

// prepare makes a new descriptor nonblocking and close-on-exec. The caller holds syscall.ForkLock.
func prepare(fd int) error {
	syscall.CloseOnExec(fd)
	return syscall.SetNonblock(fd, true)
}
