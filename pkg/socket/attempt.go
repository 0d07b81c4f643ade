package socket

import "time"

// Attempt is one ping that api.Client sends. If an earlier ping to the same agent is still unanswered, the client may
// hold the new one back.
type Attempt struct {
	// IsFresh asks for a new connection, because an idle one may be dead.
	IsFresh bool
	// IsSecond is set if a fresh ping is sent beside an unanswered one. It is then not sent while the kernel shows that the
	// agent is only slow.
	IsSecond bool
	// Waited is set by the client before it returns a result. It is how long the ping waited before it was sent.
	Waited time.Duration
}
