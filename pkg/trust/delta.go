package trust

import (
	"crypto/tls"
	"errors"
	"io"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/delta"
)

// Connect and Listener of two agents put package delta between TLS and their callers. All other peers get plain TLS.

var errDeltaRole = errors.New(delta.Protocol + " needs the cluster key")

// offerDelta makes c prefer delta.Protocol if the keyring is an agent's.
func (k *Keyring) offerDelta(c *tls.Config) *tls.Config {
	if k.current.Load().owner.agent {
		c.NextProtos = slices.Insert(c.NextProtos, 0, delta.Protocol)
	}
	return c
}

// streamOf returns what to read and write after a handshake.
func streamOf(c *tls.Conn) io.ReadWriter {
	if c.ConnectionState().NegotiatedProtocol == delta.Protocol {
		return delta.New(c)
	}
	return c
}

// checkDelta refuses a client that has chosen delta.Protocol without being a member. It chooses before it shows its key.
func (k *Keyring) checkDelta(s tls.ConnectionState) error {
	if role, _ := k.RoleOf(s); s.NegotiatedProtocol == delta.Protocol && role != awa.RoleMember {
		return errDeltaRole
	}
	return nil
}
