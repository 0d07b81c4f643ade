package trust

import (
	"fmt"
	"math"
	"net"
	"sync/atomic"
)

// errHandshakeTooLarge means that a peer sent maxHandshake bytes without completing the handshake.
var errHandshakeTooLarge = fmt.Errorf("TLS handshake has more than %d KiB", maxHandshake>>10)

// unbounded is the value of bounded.left after the handshake.
const unbounded = math.MaxInt64

// bounded is a connection below TLS that limits the bytes read until the handshake ends. A read that would exceed the
// limit is shortened, so that no data after the handshake is lost.
type bounded struct {
	net.Conn
	left atomic.Int64 // bytes
}

// newBounded limits the bytes read from c before its handshake is complete.
func newBounded(c net.Conn) *bounded {
	b := &bounded{Conn: c}
	b.left.Store(maxHandshake)
	return b
}

// Read reads up to the limit, and then returns errHandshakeTooLarge.
func (b *bounded) Read(p []byte) (int, error) {
	left := b.left.Load()
	if left == 0 {
		return 0, errHandshakeTooLarge
	}
	n, err := b.Conn.Read(p[:min(int64(len(p)), left)])
	b.left.Add(-int64(n))
	return n, err
}

// NetConn returns the connection below, as tls.Conn.NetConn does.
func (b *bounded) NetConn() net.Conn { return b.Conn }
