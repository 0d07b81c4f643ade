package echo

import (
	"cmp"
	"sync"
	"syscall"
	"time"
)

// recheckEvery is how long Permitted reuses its result. An admin can change ping_group_range at any time.
const recheckEvery = 10 * time.Second

// permission is the last result of Permitted.
type permission struct {
	mu      sync.Mutex
	granted bool
	checked time.Time
}

// Permitted reports whether this process is allowed to open an ICMP socket. It is cheap enough for every request.
func (s *Sender) Permitted() bool {
	p := &s.permission
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.checked.IsZero() || time.Since(p.checked) >= recheckEvery {
		err := check(s.open)
		if !isShortage(err) {
			p.granted = err == nil
			p.checked = time.Now()
		}
	}
	return p.granted
}

// check returns nil if this process can open an ICMP socket for IPv4 or IPv6, and otherwise the system's error, such as
// syscall.EPERM. It sends nothing.
func check(open opener) error {
	var first error
	for _, proto := range []protocol{icmp4(), icmp6()} {
		fd, _, err := openEither(open, proto)
		if err == nil {
			syscall.Close(fd)
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}
