package server

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"time"

	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/api/internal/wire"
)

// Limits for long answers. Answers that grow with the list are sent in pages, so a client that doesn't read pins only
// one page.
const (
	// pageBytes is how much of an answer is encoded at once. An answer that
	// fits goes out whole, with its length. A page may exceed it by one element:
	// a change or a node, at most some 40 KiB.
	pageBytes = 16 << 10
	// minRate is the slowest read rate allowed, in bytes per second. Without it, a client could pin a page for days.
	minRate = 16 << 10
	// sendBuffer limits the kernel's send buffer for a long answer, in bytes; Linux doubles it. By default it grows to
	// 4 MiB.
	sendBuffer = 64 << 10
)

// pages makes an answer piece by piece: each call appends the next piece to b
// and reports whether there are more. What it returns is valid until the next call.
type pages func(b []byte) (page []byte, more bool, err error)

// sender is what long answers have in common.
type sender struct {
	held *retained
	turn turn
	pace pace
}

func newSender() sender {
	processors := max(1, runtime.GOMAXPROCS(0)/2)
	return sender{&retained{most: maxRetained}, make(turn, processors), pace{stall: writeTimeout, rate: minRate}}
}

// answerPages sends an answer in pages. It calls start once, or twice if it needs the length first. It returns an error
// in the first page. An error in a later page closes the connection, so that the client sees that the answer is
// incomplete. shared is the data, if any, that stays in memory until all pages are sent.
func (h *handler) answerPages(ctx *fasthttp.RequestCtx, shared result, start func() pages) error {
	body := &longBody{next: start(), shared: shared, log: h.log, page: make([]byte, 0, pageBytes+pageBytes/4)}
	if err := h.fill(body); err != nil {
		return err
	}
	ctx.SetContentType("application/json")
	if !body.more {
		ctx.Response.SetBodyRaw(body.page)
		return nil
	}
	size := -1
	if !ctx.Request.Header.IsHTTP11() { // HTTP/1.0 has no chunks, so it needs the length to detect truncation
		var err error
		if size, err = h.length(start()); err != nil {
			return err
		}
	}
	h.send(ctx, body, size)
	return nil
}

// length returns the size of a whole answer, in bytes.
func (s *sender) length(next pages) (size int, err error) {
	for l := (&longBody{next: next, more: true}); l.more && err == nil; size += len(l.page) {
		err = s.fill(l)
	}
	return size, err
}

// fill makes the next page of a body.
func (s *sender) fill(l *longBody) (err error) {
	s.turn.do(func() { l.page, l.more, err = l.next(l.page[:0]) })
	return err
}

// send makes a long body the answer; size is -1 when its length is not known.
func (s *sender) send(ctx *fasthttp.RequestCtx, body *longBody, size int) {
	body.sender, body.path, body.conn = s, string(ctx.Path()), ctx.Conn()
	if c := guardedBelow(body.conn); c != nil {
		body.conn = c.Conn
	}
	if tcp, ok := body.conn.(interface{ SetWriteBuffer(int) error }); ok {
		tcp.SetWriteBuffer(sendBuffer) // a failure leaves the system's own bound
	}
	s.held.enter(body)
	ctx.Response.SetBodyStream(body, size)
}

// jsonPages returns the pages of body, which is an empty array or ends with one. next returns the array's elements one by
// one, and then nil.
func jsonPages(body any, next func() (any, error)) pages {
	var tail, comma []byte
	return func(b []byte) ([]byte, bool, error) {
		if tail == nil {
			empty, err := wire.Encode(body)
			if err != nil {
				return nil, false, err
			}
			end := bytes.LastIndexByte(empty, ']')
			b, tail = append(b, empty[:end]...), empty[end:]
		}
		for len(b) < pageBytes {
			v, err := next()
			if err != nil || v == nil {
				return append(b, tail...), false, err
			}
			element, err := wire.Encode(v)
			if err != nil {
				return nil, false, err
			}
			b, comma = append(append(b, comma...), element...), []byte{','}
		}
		return b, true, nil
	}
}

// answerList sends body, which ends with an empty array, with all as the array's elements. element converts one, or returns
// nil to omit it.
func answerList[T any](h *handler, ctx *fasthttp.RequestCtx, body any, all []T, element func(*T) any) error {
	return h.answerPages(ctx, resultOf(all), func() pages {
		rest := all
		return jsonPages(body, func() (any, error) {
			for len(rest) > 0 {
				v := element(&rest[0])
				if rest = rest[1:]; v != nil {
					return v, nil
				}
			}
			return nil, nil
		})
	})
}

// bytesPages are the pages of an answer that is in memory.
func bytesPages(all []byte) pages {
	return func([]byte) ([]byte, bool, error) {
		n := min(pageBytes, len(all))
		page := all[:n:n]
		all = all[n:]
		return page, len(all) > 0, nil
	}
}

// longBody is an answer that goes out in pages, each of which is written before
// the next one is made.
type longBody struct {
	next   pages
	page   []byte // the one to write next
	more   bool   // others follow it
	shared result // what they are made of
	log    *slog.Logger

	// Set by send:
	sender *sender
	path   string
	conn   net.Conn // below TLS, whose Close would wait for the reader
}

// WriteTo implements io.WriterTo. With chunked encoding, each page is one chunk.
func (l *longBody) WriteTo(w io.Writer) (sent int64, err error) {
	for began := time.Now(); ; {
		if err := l.conn.SetWriteDeadline(l.sender.pace.deadline(began, time.Now(), sent)); err != nil {
			return sent, err
		}
		n, err := w.Write(l.page)
		if sent += int64(n); err != nil || !l.more {
			return sent, err
		}
		if err := l.sender.fill(l); err != nil {
			l.log.Error("a long answer ends in the middle", "path", l.path, "error", err)
			return sent, err
		}
	}
}

// SupportsBodyWriteTo implements fasthttp.BodyWriterTo, so that fasthttp calls WriteTo and never Read.
func (l *longBody) SupportsBodyWriteTo() bool { return true }

// Read implements io.Reader, which fasthttp requires of a body.
func (l *longBody) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// Close implements io.Closer: fasthttp has sent the answer, or given it up.
func (l *longBody) Close() error {
	l.sender.held.leave(l)
	return nil
}

// pace is how fast an answer must be read.
type pace struct {
	stall time.Duration // the longest time in which nothing is read
	rate  int64         // bytes a second, on average after that time
}

// deadline returns the deadline for the next write. It catches both stalled clients and very slow ones.
func (p pace) deadline(began, now time.Time, sent int64) time.Time {
	stalled := now.Add(p.stall)
	slow := began.Add(p.stall + time.Duration(float64(sent)/float64(p.rate)*float64(time.Second)))
	if slow.Before(stalled) {
		return slow
	}
	return stalled
}

// turn is a semaphore that limits the processors encoding pages, so that the rest stay free for pings and checks.
type turn chan struct{}

// do runs f while holding the semaphore. f must not block.
func (t turn) do(f func()) {
	t <- struct{}{}
	defer func() { <-t }()
	f()
}
