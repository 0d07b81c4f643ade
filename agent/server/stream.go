package server

import (
	"bytes"
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/wire"
)

// Limits for long answers, in bytes.
const (
	// pageBytes is how much is encoded at once, and so what a client costs that doesn't read. A shorter answer is
	// encoded whole. A page may exceed it by one element, at most some 40 KiB.
	pageBytes  = 16 << 10
	nodeBytes  = 1 << 10  // the approximate size of one node in a result
	sendBuffer = 64 << 10 // the kernel's, which doubles it; by default it grows to 4 MiB
	minRate    = 16 << 10 // the slowest reading allowed, per second
)

// array is a JSON answer that is an array or ends with one.
type array struct {
	body    any // the answer with the array empty
	length  int
	element func(i int) (any, error) // nil omits the element
	pins    result
}

// arrayOf returns body with the elements of all, each as convert returns it.
func arrayOf[T any](body any, all []T, convert func(*T) any) array {
	a := array{body: body, length: len(all), element: func(i int) (any, error) { return convert(&all[i]), nil }}
	if len(all) > 0 {
		a.pins = result{&all[0], len(all) * nodeBytes}
	}
	return a
}

// answerArray sends an array. It returns an error in the first page; a later one closes the connection.
func (s *Server) answerArray(ctx *fasthttp.RequestCtx, a array) error {
	empty, err := wire.Encode(a.body)
	if err != nil {
		return err
	}
	end := bytes.LastIndexByte(empty, ']')
	e := &encoder{array: a, server: s, page: bytes.NewBuffer(empty[:end:end]), tail: empty[end:]}
	s.withCPUSlot(e.fill)
	if e.err != nil {
		return e.err
	}
	ctx.SetContentType(jsonType)
	if e.tail == nil {
		ctx.Response.SetBodyRaw(e.page.Bytes())
		return nil
	}
	size := int64(-1)
	if !ctx.Request.Header.IsHTTP11() { // HTTP/1.0 has no chunks, so encode everything twice
		rest := *e
		rest.page = new(bytes.Buffer)
		size, err = io.Copy(io.Discard, &rest)
		if err != nil {
			return err
		}
		size += int64(e.page.Len())
	}
	s.send(ctx, e, int(size), a.pins)
	return nil
}

// encoder is an io.Reader of an array's JSON.
type encoder struct {
	array
	server *Server
	page   *bytes.Buffer // encoded and not yet read
	next   int           // the first element that is not encoded
	comma  string        // what comes before it
	tail   []byte        // what follows the elements; nil once it is in page
	err    error
}

// Read encodes another page when the last one has been read. It continues with that page in the same call, because
// package delta takes a short chunk for the end of an answer.
func (e *encoder) Read(p []byte) (int, error) {
	n, err := e.page.Read(p)
	if n == len(p) || e.tail == nil {
		return n, err
	}
	e.server.withCPUSlot(e.fill)
	if e.err != nil {
		e.server.log.Error("a long answer was cut short", "error", e.err)
		return 0, e.err
	}
	more, err := e.page.Read(p[n:])
	return n + more, err
}

// fill encodes a page, or sets err.
func (e *encoder) fill() {
	for e.err == nil && e.next < e.length && e.page.Len() < pageBytes {
		e.err = e.writeElement(e.next)
		e.next++
	}
	if e.next == e.length {
		e.page.Write(e.tail)
		e.tail = nil
	}
}

// writeElement adds element i to the page, unless the array omits it.
func (e *encoder) writeElement(i int) error {
	v, err := e.element(i)
	if err != nil || v == nil {
		return err
	}
	e.page.WriteString(e.comma)
	e.comma = ","
	return wire.EncodeTo(e.page, v)
}

// withCPUSlot limits the processors that work on long answers, so that the rest stay free for pings. work must not wait for
// a client.
func (s *Server) withCPUSlot(work func()) {
	s.cpuSlots <- struct{}{}
	defer func() { <-s.cpuSlots }()
	work()
}

// send makes a long body the answer; size is -1 if it is not known.
func (s *Server) send(ctx *fasthttp.RequestCtx, body io.Reader, size int, pins result) {
	c := unwrapGuarded(ctx.Conn())
	c.pin(pins)
	if tcp, ok := c.Conn.(interface{ SetWriteBuffer(int) error }); ok {
		tcp.SetWriteBuffer(sendBuffer) // a failure leaves the system's own bound
	}
	ctx.Response.SetBodyStream(&paced{Reader: body, conn: ctx.Conn(), stall: s.http.WriteTimeout}, size)
}

// paced is a body whose client may fall behind minRate by stall at most.
type paced struct {
	io.Reader
	conn  net.Conn
	stall time.Duration
	due   time.Time // when a client at minRate has read everything so far
}

// Read sets the deadline for writing what it returns.
func (p *paced) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if now := time.Now(); p.due.IsZero() || p.due.After(now) { // reading ahead earns no credit
		p.due = now
	}
	p.due = p.due.Add(time.Duration(n) * time.Second / minRate)
	p.conn.SetWriteDeadline(p.due.Add(p.stall))
	return n, err
}
