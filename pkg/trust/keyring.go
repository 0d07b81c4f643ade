package trust

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/pkg/awa"
)

// Keyring holds the keys that a program accepts, and its certificate, issued from the first key. Changes take effect at
// the next handshake. It is safe for concurrent use.
type Keyring struct {
	mu      sync.Mutex // one change at a time
	current atomic.Pointer[snapshot]
}

// owner says whose certificate a Keyring mints.
type owner struct {
	role      awa.Role
	agent     bool // otherwise a client, which can't serve
	uid, name string
	until     time.Time // when the certificate expires; zero for never
}

// snapshot is the state of a Keyring at one time. It is immutable.
type snapshot struct {
	owner owner
	keys  []Key
	all   []authorities // one for each key
	own   tls.Certificate
}

// NewAgent returns an agent's keyring, which accepts all the keys. The uid and node name go into its certificate for
// clients to verify. The error is an *awa.Fault if the keys are not cluster keys.
func NewAgent(keys []Key, uid, name string) (*Keyring, error) {
	return newKeyring(keys, owner{role: awa.RoleMember, agent: true, uid: uid, name: name})
}

// NewClient returns a client's keyring for a role. A cluster key allows both roles, a check key only awa.RoleCheck. The
// error is an *awa.Fault if the keys don't allow the role.
func NewClient(keys []Key, role awa.Role) (*Keyring, error) {
	return newKeyring(keys, owner{role: role})
}

func newKeyring(keys []Key, o owner) (*Keyring, error) {
	k := &Keyring{}
	if err := k.change(keys, o); err != nil {
		return nil, err
	}
	return k, nil
}

// SetKeys replaces the keys, for example after a reload. Running handshakes finish with the old keys. On error, nothing
// changes.
//
// To rotate keys without refused connections, complete each step on all programs before starting the next: [old], [old,
// new], [new, old], [new].
func (k *Keyring) SetKeys(keys []Key) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.change(keys, k.current.Load().owner)
}

// SetIdentity changes the uid and node name in an agent's certificate, for example after a rename. On error, nothing
// changes.
func (k *Keyring) SetIdentity(uid, name string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	o := k.current.Load().owner
	o.uid = uid
	o.name = name
	return k.change(k.current.Load().keys, o)
}

func (k *Keyring) change(keys []Key, o owner) error {
	snap, err := newSnapshot(keys, o)
	if err != nil {
		return err
	}
	k.current.Store(snap)
	return nil
}

// newSnapshot derives the CAs of keys, and mints the owner's certificate.
func newSnapshot(keys []Key, o owner) (*snapshot, error) {
	if len(keys) == 0 {
		return nil, awa.Faultf(awa.ErrBadInput, "there is no key: make one with awa-agent key new")
	}
	if !isKeyRole(o.role) {
		return nil, awa.Faultf(awa.ErrBadInput, "a certificate's role is member or check")
	}
	if o.uid != "" && awa.CheckUID(o.uid) != nil {
		return nil, errors.New("trust: an agent's uid is 32 hex digits")
	}
	snap := &snapshot{owner: o, keys: slices.Clone(keys)}
	for _, key := range keys {
		if key.secret == nil {
			return nil, errors.New("trust: the zero Key was handed in")
		}
		if !key.Role().May(o.role) {
			return nil, awa.Faultf(awa.ErrBadInput, "%s key %s can only read: this needs the cluster key",
				key.Role(), key.ID())
		}
		a, err := key.derive()
		if err != nil {
			return nil, err
		}
		snap.all = append(snap.all, a)
	}
	issuer := snap.all[0].check
	if o.role == awa.RoleMember {
		issuer = snap.all[0].member
	}
	l := clientLeaf(o.role)
	if o.agent {
		l = agentLeaf(o.uid, o.name, snap.all)
	}
	l.until = o.until
	var err error
	snap.own, err = issuer.mint(l)
	return snap, err
}

// baseConfig returns the settings that clients and servers have in common.
func baseConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// The hybrid with ML-KEM takes a third more processor time for a
		// handshake, and a second packet for its longer hello.
		// FIPS mode forbids X25519, and uses P-256. Other clients send a key only for X25519, so P-256 costs them
		// nothing, except one more round trip to an agent in FIPS mode.
		CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256},
		NextProtos:       []string{"http/1.1"}, // else a client may speak HTTP/2
		// Connections are kept open, so sessions would save little. Go keys them by the server's name, which agents share.
		SessionTicketsDisabled: true,
	}
}

// serverConfig returns an agent's configuration for a handshake. crypto/tls must not verify the client's certificate
// itself, because a stranger's chain could make it check a hundred expensive signatures.
func (snap *snapshot) serverConfig() *tls.Config {
	c := baseConfig()
	c.Certificates = []tls.Certificate{snap.own}
	c.ClientAuth = tls.RequireAnyClientCert
	c.ClientCAs = x509.NewCertPool() // only to send the CA names to the client
	for _, a := range snap.all {
		c.ClientCAs.AddCert(a.member.cert)
		c.ClientCAs.AddCert(a.check.cert)
	}
	c.VerifyConnection = func(s tls.ConnectionState) error { return snap.accept(s, "") }
	return c
}

// Server returns an agent's listener configuration, which follows changes to the keyring. It panics for a client's
// keyring. Listener uses it, and also reports why handshakes fail.
func (k *Keyring) Server() *tls.Config {
	if !k.current.Load().owner.agent {
		panic("trust: a client's keyring can't serve")
	}
	c := baseConfig()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return k.current.Load().serverConfig(), nil
	}
	return c
}

// Target says which agent a client means to reach.
type Target struct {
	// UID is the uid that the agent's certificate must have. If it is "", the certificate must have the node name Name.
	// If both are "", any agent of the cluster is accepted.
	UID, Name string
	// Addr is ignored.
	Addr string
}

// Client returns the configuration for one connection to a target. Call it for each connection: it is cheap, and the
// result doesn't follow changes to the keyring. The agent's certificate is verified against the member CAs and the
// target's name. ClientError explains failures.
//
// A target without uid and name is for a client that knows an address only,
// such as check_awa or a joining agent: anyone who answers is a member of the
// cluster, and its answer says which one.
func (k *Keyring) Client(t Target) *tls.Config {
	snap := k.current.Load()
	c := baseConfig()
	c.ServerName = snap.serverName(t)
	// As for a server: the certificate is verified by VerifyConnection.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(s tls.ConnectionState) error { return snap.accept(s, cmp.Or(c.ServerName, AnyAgent)) }
	// Unlike Certificates, this sends our certificate even if the agent lists none of our CAs, so that the agent can
	// report what is wrong.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &snap.own, nil
	}
	return c
}

func (snap *snapshot) serverName(t Target) string {
	switch {
	case t.UID != "":
		return t.UID + uidSuffix
	case t.Name != "":
		return snap.all[0].hashedName(t.Name)
	}
	return AnyAgent
}

// Secure calls Connect for the agent with the given uid, or for any agent if uid is "". It fits
// api.ClientConfig.Secure.
func (k *Keyring) Secure(ctx context.Context, conn net.Conn, addr, uid string) (net.Conn, error) {
	return k.Connect(ctx, conn, Target{UID: uid})
}

// Connect runs the client handshake with a target over conn, within ctx. Its errors, and later read and write errors,
// pass through ClientError. If it fails, it closes conn.
func (k *Keyring) Connect(ctx context.Context, conn net.Conn, t Target) (net.Conn, error) {
	below := newBounded(conn)
	c := tls.Client(below, k.offerDelta(k.Client(t)))
	if err := c.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, k.ClientError(err)
	}
	below.left.Store(unbounded)
	return &clientConn{c, k, streamOf(c)}, nil
}

// clientConn is a *tls.Conn whose errors pass through ClientError.
type clientConn struct {
	*tls.Conn
	keys   *Keyring
	stream io.ReadWriter
}

// Read reads as tls.Conn does. The first Read can report that the agent rejected our certificate.
func (c *clientConn) Read(p []byte) (int, error) {
	n, err := c.stream.Read(p)
	return n, c.keys.ClientError(err)
}

// Write writes as tls.Conn does.
func (c *clientConn) Write(p []byte) (int, error) {
	n, err := c.stream.Write(p)
	return n, c.keys.ClientError(err)
}

// RoleOf returns the peer's role, which depends on the CA that issued its certificate. The connection must use a
// configuration from this keyring. Call it for each request, because a peer loses its role when its key is removed or
// its certificate expires. It only compares bytes, because accept has verified the certificate during the handshake.
func (k *Keyring) RoleOf(s tls.ConnectionState) (awa.Role, bool) {
	if !s.HandshakeComplete || len(s.PeerCertificates) == 0 {
		return "", false
	}
	leaf := s.PeerCertificates[0]
	if a := k.current.Load().issuerOf(leaf); a != nil && !time.Now().After(leaf.NotAfter) {
		return a.role, true
	}
	return "", false
}

// IDs returns the ids of the keys, the one in use first.
func (k *Keyring) IDs() (ids []string) {
	for _, a := range k.current.Load().all {
		ids = append(ids, keyOfCert(a.member.cert))
	}
	return ids
}
