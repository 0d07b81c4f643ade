package trust

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// fixture has the keys and CAs of these tests: those of our cluster, of another cluster, and of a stolen check
// key.
type fixture struct {
	key, foreign Key
	ours, theirs authorities // of the cluster keys
	stolen       authorities // of our check key
	names        []string    // the DNS names in agent A's certificate
}

func newFixture(t testing.TB) fixture {
	s := fixture{key: NewKey(), foreign: NewKey()}
	s.ours, s.theirs, s.stolen = mustDerive(t, s.key), mustDerive(t, s.foreign), mustDerive(t, s.key.Check())
	s.names = agentLeaf(uidA, "n1", []authorities{s.ours}).names
	return s
}

func (s fixture) leafOf(t testing.TB, a authority, l leaf) tls.Certificate {
	t.Helper()
	return must[tls.Certificate](t)(a.mint(l))
}

// accessCase is a certificate that a peer presents, and the expected results.
type accessCase struct {
	cert *tls.Certificate // nil: none
	role awa.Role         // the role that it gets as a client; "" if it is refused
	// The error codes of both sides, first if the peer is the client (asClient, byServer), and then if it is the
	// server (byClient, asServer). "?" is an error that is not a Failure. A refused client only gets the alert
	// bad_certificate, which it reports as ErrOtherKey.
	asClient, byServer awa.Code
	byClient, asServer awa.Code
}

// accessCases returns valid, foreign and forged certificates, by name.
func (s fixture) accessCases(t testing.TB) map[string]accessCase {
	agent := agentLeaf(uidA, "n1", []authorities{s.ours})
	all := map[string]accessCase{
		"no certificate": {nil, "", ErrNoCertificate, ErrNoCertificate, ErrRefused, "?"},
	}
	add := func(name string, c tls.Certificate, v accessCase) {
		v.cert = &c
		all[name] = v
	}
	otherKey := accessCase{asClient: ErrOtherKey, byServer: ErrOtherKey, byClient: ErrOtherKey, asServer: ErrRefused}
	madeUp := accessCase{asClient: ErrOtherKey, byServer: awa.ErrNoAgent, byClient: awa.ErrNoAgent, asServer: ErrRefused}

	// Certificates of our cluster.
	add("member role", s.leafOf(t, s.ours.member, agent), accessCase{role: awa.RoleMember})
	add("member role, asks only", s.leafOf(t, s.ours.member, clientLeaf(awa.RoleMember)),
		accessCase{role: awa.RoleMember, byClient: awa.ErrNoAgent, asServer: ErrRefused})
	check := accessCase{role: awa.RoleCheck, byClient: awa.ErrNoAgent, asServer: ErrRefused}
	add("check role", s.leafOf(t, s.ours.check, clientLeaf(awa.RoleCheck)), check)
	add("check role, out of a check key", s.leafOf(t, s.stolen.check, clientLeaf(awa.RoleCheck)), check)
	add("another agent", s.leafOf(t, s.ours.member, agentLeaf(uidB, "n2", []authorities{s.ours})),
		accessCase{role: awa.RoleMember, byClient: awa.ErrOtherAgent, asServer: ErrRefused})

	// Certificates that are foreign or outside their validity period.
	add("other cluster's", s.leafOf(t, s.theirs.member, agentLeaf(uidA, "n1", []authorities{s.theirs})), otherKey)
	add("other cluster's, another agent", s.leafOf(t, s.theirs.member, agentLeaf(uidB, "n1", []authorities{s.theirs})),
		otherKey)
	add("other cluster's check role", s.leafOf(t, s.theirs.check, clientLeaf(awa.RoleCheck)),
		accessCase{asClient: ErrOtherKey, byServer: ErrOtherKey, byClient: awa.ErrNoAgent, asServer: ErrRefused})
	add("expired", forgery{
		subject: agent.subject, names: s.names, uses: bothUses, parent: s.ours.member.cert, signer: s.ours.member.key,
		from: time.Unix(0, 0), to: time.Now().Add(-time.Hour),
	}.make(t), accessCase{asClient: ErrOtherKey, byServer: ErrExpired, byClient: ErrExpired, asServer: ErrRefused})
	add("not yet valid", forgery{
		subject: agent.subject, names: s.names, uses: bothUses, parent: s.ours.member.cert, signer: s.ours.member.key,
		from: time.Now().Add(time.Hour), to: time.Now().Add(2 * time.Hour),
	}.make(t), accessCase{asClient: ErrOtherKey, byServer: ErrExpired, byClient: ErrExpired, asServer: ErrRefused})
	add("self-made with our names", forgery{subject: memberName, names: s.names, uses: bothUses}.make(t), otherKey)
	add("of a stranger", forgery{subject: "www.example.org", names: []string{"www.example.org"}}.make(t), madeUp)

	add("of a stranger, expired", forgery{
		subject: "www.example.org", names: []string{"www.example.org"}, from: time.Unix(0, 0), to: time.Unix(1, 0),
	}.make(t), madeUp)

	// Forgeries that use a stolen check key.
	signedBy := func(parent *x509.Certificate, signer ed25519.PrivateKey) tls.Certificate {
		return forgery{subject: agent.subject, names: s.names, uses: bothUses, parent: parent, signer: signer}.make(t)
	}
	add("check CA signs an agent's", s.leafOf(t, s.stolen.check, agent), check)
	add("the check CA's own", tls.Certificate{Certificate: [][]byte{s.stolen.check.cert.Raw},
		PrivateKey: s.stolen.check.key}, check)
	below := forgery{subject: memberName, ca: true, id: s.ours.member.cert.SubjectKeyId, parent: s.stolen.check.cert,
		signer: s.stolen.check.key}.make(t)
	add("check CA signs a member CA", withChain(signedBy(below.Leaf, keyOf(below)),
		below.Leaf, s.stolen.check.cert), madeUp)
	beneath := forgery{subject: "any", ca: true, parent: s.stolen.check.cert, signer: s.stolen.check.key}.make(t)
	add("check CA signs a CA", withChain(signedBy(beneath.Leaf, keyOf(beneath)),
		beneath.Leaf), madeUp)
	add("a check certificate signs", withChain(signedBy(beneath.Leaf, keyOf(beneath)),
		s.leafOf(t, s.stolen.check, clientLeaf(awa.RoleCheck)).Leaf), madeUp)
	forged := forgery{subject: memberName, ca: true, id: s.ours.member.cert.SubjectKeyId}.make(t)
	add("forged member CA", withChain(signedBy(forged.Leaf, keyOf(forged)),
		forged.Leaf), madeUp)
	add("the key of the anchor's signature signs",
		withChain(signedBy(withoutPublicKey(s.stolen.member.cert), anchorSigner()),
			s.stolen.member.cert), madeUp)
	add("check CA's key signs as the member CA",
		withChain(signedBy(withoutPublicKey(s.stolen.member.cert), s.stolen.check.key),
			s.stolen.member.cert), madeUp)
	noProof := accessCase{asClient: ErrRefused, byServer: "?", byClient: awa.ErrNoAgent, asServer: ErrRefused}
	add("the anchor itself", tls.Certificate{Certificate: [][]byte{s.stolen.member.cert.Raw},
		PrivateKey: anchorSigner()}, madeUp)
	add("the member CA itself", tls.Certificate{Certificate: [][]byte{s.ours.member.cert.Raw},
		PrivateKey: s.stolen.check.key}, noProof)
	swapped := mustDerive(t, newKey(awa.RoleCheck, append(append([]byte(nil), s.key.memberKey()...), s.key.checkSeed()...)))
	add("swapped halves", s.leafOf(t, swapped.check, agent), otherKeyCheck)
	for name, b := range map[string][]byte{
		"member CA's public key": s.key.memberKey(), "check CA's seed": s.key.checkSeed(),
		"check CA's public key": public(s.stolen.check.key), "key of names": s.stolen.nameKey,
	} {
		a := mustDerive(t, newKey(awa.RoleMember, b))
		add("the "+name+" as a cluster key", s.leafOf(t, a.member, agent), otherKey)
		seed := ed25519.NewKeyFromSeed(b)
		a.member = must[authority](t)(newAuthority(awa.RoleMember, s.key.memberKey(), public(seed), seed))
		add("the "+name+" as the member CA's seed", s.leafOf(t, a.member, agent), madeUp)
	}

	// An agent's certificate, which any stranger can see, without its private key.
	seen := s.leafOf(t, s.ours.member, agent)
	seen.PrivateKey = keyOf(forged)
	add("an agent's without its key", seen, accessCase{asClient: ErrRefused, byServer: "?", byClient: "?",
		asServer: ErrRefused})
	return all
}

var otherKeyCheck = accessCase{asClient: ErrOtherKey, byServer: ErrOtherKey, byClient: awa.ErrNoAgent, asServer: ErrRefused}

// withoutPublicKey returns a copy of c without its public key, so that x509.CreateCertificate accepts any signer
// for it.
func withoutPublicKey(c *x509.Certificate) *x509.Certificate {
	copied := *c
	copied.PublicKey = nil
	return &copied
}

// An agent gives each client certificate the right role, or refuses it with the right error on both sides.
func TestKeyring_Server(t *testing.T) {
	s := newFixture(t)
	agent := newAgent(t, uidB, "n2", s.key)
	client := newClient(t, awa.RoleMember, s.key)
	for name, c := range s.accessCases(t) {
		t.Run(name, func(t *testing.T) {
			config := client.Client(Target{UID: uidB})
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				if c.cert == nil {
					return &tls.Certificate{}, nil
				}
				return c.cert, nil
			}
			m := connectPair(t, agent.Server(), config)
			role, ok := agent.RoleOf(m.server)
			if role != c.role || ok != (c.role != "") {
				t.Errorf("its role is %q, want %q", role, c.role)
			}
			if got := codeOf(agent.ServerError(m.serverErr)); got != c.byServer {
				t.Errorf("the server says %q, want %q: %v", got, c.byServer, m.serverErr)
			}
			if got := codeOf(client.ClientError(m.clientErr)); got != c.asClient {
				t.Errorf("the client says %q, want %q: %v", got, c.asClient, m.clientErr)
			}
			if (m.serverErr == nil) != (c.role != "") || (m.clientErr == nil) != (c.role != "") {
				t.Errorf("handshake: server %v, client %v; want success: %t", m.serverErr, m.clientErr, c.role != "")
			}
			checkMessages(t, agent.ServerError(m.serverErr), client.ClientError(m.clientErr))
		})
	}
}

// A client that calls agent A accepts only A's certificate, and refuses others with the right error on both sides.
func TestKeyring_Client(t *testing.T) {
	s := newFixture(t)
	for role, client := range map[string]*Keyring{
		"member":                      newClient(t, awa.RoleMember, s.key),
		"check":                       newClient(t, awa.RoleCheck, s.key),
		"check with a check key":      newClient(t, awa.RoleCheck, s.key.Check()),
		"an agent":                    newAgent(t, uidB, "n2", s.key),
		"a member with two keys":      newClient(t, awa.RoleMember, NewKey(), s.key),
		"check, two keys, this first": newClient(t, awa.RoleCheck, s.key.Check(), NewKey().Check()),
	} {
		target := Target{UID: uidA}
		if role == "check" {
			target = Target{Name: "N1"}
		}
		for name, c := range s.accessCases(t) {
			t.Run(role+"/"+name, func(t *testing.T) {
				config := baseConfig()
				config.ClientAuth = tls.RequireAnyClientCert
				config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
					if c.cert == nil {
						return nil, errors.New("none")
					}
					return c.cert, nil
				}
				m := connectPair(t, config, client.Client(target))
				if got := codeOf(client.ClientError(m.clientErr)); got != c.byClient {
					t.Errorf("the client says %q, want %q: %v", got, c.byClient, m.clientErr)
				}
				if got := codeOf(client.ServerError(m.serverErr)); got != c.asServer {
					t.Errorf("the server says %q, want %q: %v", got, c.asServer, m.serverErr)
				}
				acceptedOther := m.clientErr == nil && uidIn(m.client.PeerCertificates[0]) != uidA
				if (m.clientErr == nil) != (c.byClient == "") || acceptedOther {
					t.Errorf("the client takes it for agent A: %v", m.clientErr)
				}
				checkMessages(t, client.ServerError(m.serverErr), client.ClientError(m.clientErr))
			})
		}
	}
}

// checkMessages checks that each Failure is one sentence, names no node, and has advice after a colon or
// semicolon.
func checkMessages(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if codeOf(err) == "" || codeOf(err) == "?" {
			continue
		}
		s := err.Error()
		mayHaveDots := strings.Contains(s, "1.3") || strings.Contains(s, "www.example.org")
		severalSentences := strings.ContainsAny(s, "\n.\x00") && !mayHaveDots
		if severalSentences || !strings.ContainsAny(s, ":;") || len(s) > 250 || strings.Contains(s, "n1") {
			t.Errorf("%q is not a good sentence", s)
		}
		if errors.Unwrap(err) != nil || !errors.Is(err, codeOf(err)) {
			t.Errorf("%v is not its own code", err)
		}
	}
}

// No function of this package lets a check key act as a member.
func TestCheckKey_cantBecomeMember(t *testing.T) {
	check := NewKey().Check()
	const want = "can only read: this needs the cluster key"
	for name, try := range map[string]func() error{
		"NewAgent":           func() error { _, err := NewAgent([]Key{check}, uidA, "n1"); return err },
		"NewClient":          func() error { _, err := NewClient([]Key{check}, awa.RoleMember); return err },
		"Export":             func() error { return Export(t.TempDir(), []Key{check}, awa.RoleMember) },
		"behind another key": func() error { _, err := NewAgent([]Key{NewKey(), check}, uidA, "n1"); return err },
		"SetKeys":            func() error { return newAgent(t, uidA, "n1", NewKey()).SetKeys([]Key{check}) },
	} {
		if err := try(); !errors.Is(err, awa.ErrBadInput) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v, want …%s", name, err, want)
		}
	}
}

// Strangers see an agent's certificate before they are refused, so it must not reveal the node name.
func TestKeyring_Server_hidesNames(t *testing.T) {
	const name = "db-prod-3"
	k := NewKey()
	agent := newAgent(t, uidA, name, k, NewKey())
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		var seen [][]byte
		m := connectPair(t, agent.Server(), &tls.Config{
			InsecureSkipVerify: true, MaxVersion: version,
			VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error { seen = raw; return nil },
		})
		if m.serverErr == nil || m.clientErr == nil {
			t.Fatal("a stranger was let in")
		}
		if version == tls.VersionTLS12 {
			if seen != nil {
				t.Error("it speaks TLS 1.2")
			}
			continue
		}
		if len(seen) != 1 {
			t.Fatalf("%d certificates", len(seen))
		}
		if all := strings.ToLower(string(seen[0])); strings.Contains(all, name) || strings.Contains(all, "6462") ||
			strings.Contains(all, "127.0.0.1") {
			t.Errorf("a stranger learns the name: %q", all)
		}
	}
}
