package api

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// MaxTime is how long a call may last, whatever its context allows. It is far
// more than a sweep, an edit or a page of changes takes.
const MaxTime = time.Minute

// Bounds of every answer, in bytes.
const (
	// MaxLine is the longest line of a head, with its line break.
	MaxLine = 8 << 10
	// MaxHead is the longest head with the answers 1xx before it, and the
	// longest trailer.
	MaxHead = 16 << 10
	// MaxRefusal is the largest body of an answer with another status than the
	// call is made for, with its framing: a sentence of at most awa.MaxText
	// bytes, and a code. It holds for every call.
	MaxRefusal = 8 << 10
)

// MaxChanges is how many changes one call brings. A caller that wants more asks again
// for those after the last one.
const MaxChanges = 250

// MaxEvents is how many events one call brings at most.
const MaxEvents = 500

// Bound is the most that we take of the answer to a call: the whole of it,
// that is the answers 1xx before it, its head, its body with the framing and
// the extensions of chunks, and the trailer.
type Bound struct {
	// Bytes it may have. Reading ends there, and the connection is closed.
	Bytes int
	// Deprecated: Elements and Values are 0. Only Bytes limits an answer.
	Elements, Values int
}

// What the bounds are made of, in bytes.
const (
	// baseBytes is for an answer's head and all that doesn't grow with a list.
	baseBytes = 64 << 10
	// nodeBytes is what a node costs in a status or a list, on the average of
	// many: 500 with all that we send of it, and the rest for its labels.
	nodeBytes = 2 << 10
	// opinionBytes has a sentence of awa.MaxText, each character of it escaped.
	opinionBytes = 2*awa.MaxText + 560
	// changeBytes holds the data of a change, each character of it escaped, and its key.
	changeBytes = 2*awa.MaxData + 1<<10
	// eventBytes holds the cause of an event, each character of it escaped.
	eventBytes = 2*awa.MaxText + 2<<10
	// shareBytes holds names and numbers.
	shareBytes = 512
)

// PingBound is that of GET /ping: an agent's answer has some 500 bytes.
func PingBound() Bound { return Bound{Bytes: baseBytes} }

// StatusBound is that of GET /v1/status and GET /v1/view.
func StatusBound() Bound { return NodesBound() }

// NodesBound is that of GET /v1/nodes.
func NodesBound() Bound { return Bound{Bytes: baseBytes + nodeBytes*awa.MaxRead} }

// ProbeBound is that of POST /v1/probe for so many nodes.
func ProbeBound(nodes int) Bound {
	return Bound{Bytes: baseBytes + opinionBytes*min(nodes, awa.MaxNodes)}
}

// ChangesBound is that of GET /sync and GET /v1/changes for at most so many
// changes, of which no call brings more than MaxChanges.
func ChangesBound(limit int) Bound { return Bound{Bytes: baseBytes + changeBytes*limit} }

// EditBound is that of POST /v1/changes: one node, each character of it escaped.
func EditBound() Bound { return Bound{Bytes: baseBytes} }

// PushBound is that of POST /push, POST /v1/goodbye and POST /v1/notify, which answer with a few words.
func PushBound() Bound { return Bound{Bytes: 20 << 10} }

// EventsBound is that of GET /v1/events for at most so many events.
func EventsBound(limit int) Bound { return Bound{Bytes: baseBytes + eventBytes*limit} }

// AvailabilityBound is that of GET /v1/availability.
func AvailabilityBound() Bound { return Bound{Bytes: baseBytes + shareBytes*awa.MaxNodes} }

// NotifiedBound is the zero Bound.
//
// Deprecated: no call needs it, see Client.Notified.
func NotifiedBound() Bound { return Bound{} }

// RaftBound is that of POST /v1/raft: a head without body. What follows it is
// the stream.
func RaftBound() Bound { return Bound{Bytes: MaxHead} }

// page is the limit of a call that brings changes, which 0 leaves to us.
func page(limit int) int {
	if limit <= 0 {
		return MaxChanges
	}
	return min(limit, MaxChanges)
}

// inTime bounds a call's time.
func inTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if at, ok := ctx.Deadline(); ok && time.Until(at) <= MaxTime {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, MaxTime)
}
