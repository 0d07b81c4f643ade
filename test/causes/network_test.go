package causes

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// latency is how long data travels. Without it, the simulated clock would show one time for a cause and its effect.
const latency = time.Millisecond

// socket is what a listed address leads to. Calling it opens a connection, in memory.
type socket func(context.Context) (net.Conn, error)

func connectError(errno syscall.Errno) error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", errno)}
}

// listener is a net.Listener in memory.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newListener() *listener {
	return &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// connect is the socket of the listener.
func (l *listener) connect(context.Context) (net.Conn, error) {
	client, server := newConnection()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
		client.Close()
		return nil, connectError(syscall.ECONNREFUSED)
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// newConnection is like net.Pipe, but as with TCP, a write doesn't wait for the reader.
func newConnection() (client, server net.Conn) {
	client, nearClient := net.Pipe()
	server, nearServer := net.Pipe()
	go carry(nearClient, nearServer)
	go carry(nearServer, nearClient)
	return client, server
}

// carry passes on the data of one direction, and then its end.
func carry(from, to net.Conn) {
	const packetSize, window = 4096, 64
	packets := make(chan []byte, window)
	defer close(packets)
	go func() {
		defer to.Close()
		for packet := range packets {
			<-time.After(latency)
			to.Write(packet) // it is lost if the reader has gone
		}
	}()
	for {
		packet := make([]byte, packetSize)
		n, err := from.Read(packet)
		if err != nil {
			return
		}
		packets <- packet[:n]
	}
}
