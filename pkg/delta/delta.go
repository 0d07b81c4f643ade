// Package delta leaves out what two agents repeat to each other on a connection. The reader gets exactly the bytes that
// were written, so all limits above this layer apply to the expanded bytes. It is internal to this project.
//
// Only two agents with the cluster key agree on [Protocol]. All other clients get plain HTTP/1.1 over TLS.
//
// Each direction remembers some messages in slots. A frame has the number of a slot, the length of a patch (two bytes,
// big-endian), and the patch, which changes the slot's message into the new one. The slots hold only the first 64 KiB
// of a long answer.
//
// It is not a general compressor, for two reasons. Deflate would add a third to the processor time of a ping. And its output
// gets shorter with each byte of a secret that foreign text repeats, as a local check's output could do with the id of a
// channel. A patch leaves out only whole fields, and the punctuation before them.
package delta

import (
	"encoding/binary"
	"io"
	"sync"
)

// Protocol is the name on which both ends agree in the TLS handshake.
const Protocol = "awa-delta/1"

const (
	headSize = 3
	// The first slots are for kinds of short message. The others are for the parts of a long one, in their order.
	kindSlots = 8
	slots     = 24
	// partSize is the size of the parts in which the HTTP server writes a long answer.
	partSize = 4 << 10
	// maxMessage is the size at which a write is split. Its patch always fits into a frame.
	maxMessage = 8 << 10
	maxPatch   = 2 * maxMessage
)

// scratch is room for one frame. Idle connections have none.
type scratch struct {
	frame   [headSize + maxPatch]byte
	message [maxMessage]byte
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// New returns a stream over conn. The peer must wrap its end with New too. The stream is safe for concurrent use.
func New(conn io.ReadWriter) io.ReadWriter {
	return &struct {
		reader
		writer
	}{reader{from: conn}, writer{to: conn}}
}

type writer struct {
	mu     sync.Mutex
	to     io.Writer
	sent   [slots][]byte
	newest int   // the slot that was last given to a new kind of message
	parts  int   // how many parts of a long message have just been sent
	err    error // final, because the other end may have missed a message
}

func (w *writer) Write(p []byte) (n int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	room := scratches.Get().(*scratch)
	defer scratches.Put(room)
	for w.err == nil && n < len(p) {
		message := p[n:min(len(p), n+maxMessage)]
		slot := w.slotFor(message)
		frame := appendPatch(room.frame[:headSize], w.sent[slot], message)
		frame[0] = byte(slot)
		binary.BigEndian.PutUint16(frame[1:], uint16(len(frame)-headSize))
		w.sent[slot] = append(w.sent[slot][:0], message...)
		if _, w.err = w.to.Write(frame); w.err == nil {
			n += len(message)
		}
	}
	return n, w.err
}

// slotFor returns the slot of a message that is probably alike, because it has the same place or about the same length.
func (w *writer) slotFor(message []byte) int {
	if len(message) >= partSize {
		w.parts++
		return min(kindSlots+w.parts, slots) - 1
	}
	w.parts = 0
	for slot, old := range w.sent[:kindSlots] {
		if max(len(old)-len(message), len(message)-len(old)) <= len(message)/6 {
			return slot
		}
	}
	w.newest = (w.newest + 1) % kindSlots
	return w.newest
}

type reader struct {
	mu       sync.Mutex
	from     io.Reader
	head     [headSize]byte
	received [slots][]byte
	unread   []byte
	err      error // final, because it came within a frame
}

func (r *reader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unread) == 0 && len(p) > 0 && r.err == nil {
		n, err := io.ReadFull(r.from, r.head[:])
		if n == 0 { // after a timeout between frames, the stream goes on
			return 0, err
		}
		r.err = err
		if err == nil {
			r.unread, r.err = r.readMessage(r.head[0], binary.BigEndian.Uint16(r.head[1:]))
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, r.err
}

func (r *reader) readMessage(slot byte, length uint16) ([]byte, error) {
	if slot >= slots || length > maxPatch {
		return nil, errPatch
	}
	room := scratches.Get().(*scratch)
	defer scratches.Put(room)
	patch := room.frame[:length]
	if _, err := io.ReadFull(r.from, patch); err == io.EOF {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	old := &r.received[slot]
	message, err := applyPatch(room.message[:0], *old, patch)
	*old = append((*old)[:0], message...)
	return *old, err
}
