package socket

import (
	"net"

	"golang.org/x/sys/unix"
)

// Info returns the kernel's TCP_INFO of a connection. ok is false if it has none.
func Info(conn net.Conn) (info *unix.TCPInfo, ok bool) {
	socket, isSocket := Of(conn)
	if !isSocket {
		return nil, false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, false
	}
	var infoErr error
	err = raw.Control(func(fd uintptr) { info, infoErr = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err != nil || infoErr != nil {
		return nil, false
	}
	return info, true
}
