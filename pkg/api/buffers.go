package api

import (
	"bufio"
	"net"
	"sync"
)

// buffers is the memory of one exchange. Reusing it spares a check of a long list most of its garbage.
type buffers struct {
	request []byte
	answers answerReader
}

var idleBuffers = sync.Pool{New: func() any { return &buffers{answers: answerReader{br: bufio.NewReader(nil)}} }}

// takeBuffers returns buffers that read from conn.
func takeBuffers(conn net.Conn) *buffers {
	b := idleBuffers.Get().(*buffers)
	b.answers.br.Reset(conn)
	return b
}

// maxIdleBuffers is the size in bytes up to which buffers are kept.
const maxIdleBuffers = 16 << 10

// release hands b to a later exchange, unless a long request or answer has made it grow.
func (b *buffers) release() {
	in := &b.answers
	if cap(b.request)+cap(in.line)+cap(in.response.headers)+in.body.Cap() <= maxIdleBuffers {
		idleBuffers.Put(b)
	}
}
