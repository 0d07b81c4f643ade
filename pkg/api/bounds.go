package api

import (
	"context"
	"time"

	"are-we-alive/pkg/awa"
)

// MaxTime is how long a call may last, whatever its context allows. It is far
// more than a sweep, an edit or a page of changes takes.
const MaxTime = time.Minute

// Size limits for every answer, in bytes.
const (
	// MaxLine is the longest header line, including its line break.
	MaxLine = 8 << 10
	// MaxHead limits the status line and headers, including any preceding 1xx answers. It also limits the trailer.
	MaxHead = 16 << 10
	// MaxRefusal limits the body of an answer with an unexpected status, including its framing. Such a body has a code
	// and a message of at most awa.MaxText bytes. The limit applies to every call.
	MaxRefusal = 8 << 10
)

// MaxChanges is the most changes that one call returns. To get more, ask again from the last change.
const MaxChanges = 250

// MaxEvents is the most events that one call returns.
const MaxEvents = 500

// Bound limits the size of a whole answer: any 1xx answers, the headers, the body with its framing and chunk
// extensions, and the trailer.
type Bound struct {
	// Bytes is the limit. When it is reached, reading stops and the connection is closed.
	Bytes int
	// Deprecated: Elements and Values are 0. Only Bytes limits an answer.
	Elements, Values int
}

// Sizes from which the bounds are computed, in bytes.
const (
	// baseBytes covers the headers and everything else that doesn't grow with the list.
	baseBytes = 64 << 10
	// nodeBytes is the average allowance for a node in a status or list: 500 for its fields, the rest for labels.
	nodeBytes = 2 << 10
	// opinionBytes fits a fully escaped message of awa.MaxText bytes.
	opinionBytes = 2*awa.MaxText + 560
	// changeBytes fits a change's fully escaped data and its key.
	changeBytes = 2*awa.MaxData + 1<<10
	// eventBytes fits an event's fully escaped cause.
	eventBytes = 2*awa.MaxText + 2<<10
	// shareBytes fits the names and numbers of an awa.NodeShare.
	shareBytes = 512
)

// PingBound returns the limit for GET /ping. An agent's answer is about 500 bytes.
func PingBound() Bound { return Bound{Bytes: baseBytes} }

// StatusBound returns the limit for GET /v1/status and GET /v1/view.
func StatusBound() Bound { return NodesBound() }

// NodesBound returns the limit for GET /v1/nodes.
func NodesBound() Bound { return Bound{Bytes: baseBytes + nodeBytes*awa.MaxRead} }

// ProbeBound returns the limit for POST /v1/probe with the given number of nodes.
func ProbeBound(nodes int) Bound {
	return Bound{Bytes: baseBytes + opinionBytes*min(nodes, awa.MaxNodes)}
}

// ChangesBound returns the limit for GET /sync and GET /v1/changes with up to limit changes. No call returns more than
// MaxChanges.
func ChangesBound(limit int) Bound { return Bound{Bytes: baseBytes + changeBytes*limit} }

// EditBound returns the limit for POST /v1/changes, which fits one fully escaped node.
func EditBound() Bound { return Bound{Bytes: baseBytes} }

// PushBound returns the limit for the short answers to POST /push, POST /v1/goodbye and POST /v1/notify.
func PushBound() Bound { return Bound{Bytes: 20 << 10} }

// EventsBound returns the limit for GET /v1/events with up to limit events.
func EventsBound(limit int) Bound { return Bound{Bytes: baseBytes + eventBytes*limit} }

// AvailabilityBound returns the limit for GET /v1/availability.
func AvailabilityBound() Bound { return Bound{Bytes: baseBytes + shareBytes*awa.MaxNodes} }

// NotifiedBound is the zero Bound.
//
// Deprecated: no call needs it, see Client.Notified.
func NotifiedBound() Bound { return Bound{} }

// RaftBound returns the limit for POST /v1/raft, whose answer has only headers. The stream follows them.
func RaftBound() Bound { return Bound{Bytes: MaxHead} }

// page caps limit at MaxChanges, which is also the default for 0.
func page(limit int) int {
	if limit <= 0 {
		return MaxChanges
	}
	return min(limit, MaxChanges)
}

// inTime limits ctx to MaxTime.
func inTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if at, ok := ctx.Deadline(); ok && time.Until(at) <= MaxTime {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, MaxTime)
}
