package echo

import "os"

// reader is a socket that Go's network poller watches for packets. Writes bypass the poller, which would block all
// requests while one send buffer is full.
type reader struct {
	fd    int
	file  *os.File
	ended chan struct{}
}

// startReader takes over a nonblocking socket, and calls read whenever packets arrive.
func startReader(fd int, read func()) reader {
	r := reader{fd: fd, file: os.NewFile(uintptr(fd), "icmp"), ended: make(chan struct{})}
	conn, _ := r.file.SyscallConn() // fails only for a nil file
	go func() {
		defer close(r.ended)
		conn.Read(func(uintptr) (done bool) { // returns when the file is closed
			read()
			return false
		})
	}()
	return r
}

func (r reader) close() {
	r.file.Close()
	<-r.ended
}
