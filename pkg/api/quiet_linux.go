package api

import "syscall"

// holdBackACK makes the kernel delay the last ACK of the handshake. See TCP_QUICKACK in tcp(7).
func holdBackACK(fd int) { syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 0) }

// endProbe closes a probe's socket whose connect has finished, and returns nil if the port is open.
func endProbe(fd int) error {
	defer syscall.Close(fd)
	errno, err := syscall.GetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_ERROR)
	switch {
	case err != nil:
		return err
	case errno != 0:
		return syscall.Errno(errno)
	case isConnectedToItself(fd):
		return syscall.ECONNREFUSED
	}
	return nil
}

// isConnectedToItself reports whether both ends of a socket have the same address. That can happen if nothing listens
// on a local port and the kernel picks it as the source port.
func isConnectedToItself(fd int) bool {
	local, _ := syscall.Getsockname(fd) // nil on error
	remote, _ := syscall.Getpeername(fd)
	switch local := local.(type) {
	case *syscall.SockaddrInet4:
		remote, ok := remote.(*syscall.SockaddrInet4)
		return ok && *local == *remote
	case *syscall.SockaddrInet6:
		remote, ok := remote.(*syscall.SockaddrInet6)
		return ok && *local == *remote
	}
	return false
}
