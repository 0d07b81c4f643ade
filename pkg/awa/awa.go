// Package awa defines the types that all packages share: nodes, changes and the list
// they make, histories, verdicts, and the errors that cross package borders. Other programs
// can use this package: its exported names keep working.
//
// It owns the rules that must be the same on every agent: what a name, a host,
// a port and a change's data may look like, and what a change does to the
// node list. It also reads small files within limits. It knows no network and no clock; the
// packages around it bring those. It uses the standard library only.
package awa

import (
	"crypto/rand"
	"encoding/hex"
	"strings"
)

// NewUID makes 128 random bits in hex: an agent's uid, a cluster's id, an
// idempotency key.
func NewUID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails, see crypto/rand.Read
	return hex.EncodeToString(b[:])
}

// Caller is what a request or a stream says of the agent it comes from. A
// monitoring client says nothing: the zero Caller.
type Caller struct {
	UID string
	// Instance is the one of Self; "" when it does not say.
	Instance string
	Cluster  string
	History  History
	State    uint64
	Digest   Digest // of its list; zero when it does not say
	// Addr is where it can be reached, as it says; "" when it does not say.
	Addr string
	// IP is the address that its connection came from, which it does not say itself.
	IP string
}

// Clip shortens what somebody sent before it goes into a message: to 80 bytes, between two
// characters.
func Clip(s string) string {
	const most = 80
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
