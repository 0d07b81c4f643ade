package trust

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"net"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// costCase is a certificate chain that a peer presents, and the expected results.
type costCase struct {
	cert tls.Certificate
	role awa.Role // the role that it gets as a client; "" if it is refused
	// The code, and a substring of the error, that our client and our server report.
	client, server         awa.Code
	clientSays, serverSays string
}

// costlyRSAKey returns an 8192-bit RSA public key whose signatures are the most expensive to verify. It has no
// private key.
func costlyRSAKey() *rsa.PublicKey {
	n := make([]byte, 1024)
	rand.Read(n)
	n[0], n[len(n)-1] = n[0]|0x80, n[len(n)-1]|1
	return &rsa.PublicKey{N: new(big.Int).SetBytes(n), E: 1<<31 - 1}
}

// costlyChain returns a leaf that claims an RSA signature, and n intermediates named like our CA. crypto/x509
// would try each intermediate against the leaf and against every other.
func costlyChain(t testing.TB, n int, names []string) tls.Certificate {
	t.Helper()
	small := must[*rsa.PrivateKey](t)(rsa.GenerateKey(rand.Reader, 2048))
	own := forgery{subject: "x"}.make(t)
	from, to := validity()
	name := pkix.Name{Organization: []string{organisation}, CommonName: memberName}
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: name, NotBefore: from, NotAfter: to,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "x"}, NotBefore: from, NotAfter: to,
		ExtKeyUsage: bothUses, DNSNames: names,
	}
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, leaf, ca, public(keyOf(own)), small))
	chain := [][]byte{withFakeSignature(t, der)}
	for i := range n {
		ca.SerialNumber = big.NewInt(int64(100 + i))
		chain = append(chain, must[[]byte](t)(x509.CreateCertificate(rand.Reader, ca, ca, costlyRSAKey(), keyOf(own))))
	}
	return tls.Certificate{Certificate: chain, PrivateKey: own.PrivateKey}
}

// withFakeSignature returns the certificate with a random 8192-bit signature. A signature of another length would
// be refused without any computation.
func withFakeSignature(t testing.TB, der []byte) []byte {
	t.Helper()
	var c struct {
		TBS, Algorithm asn1.RawValue
		Signature      asn1.BitString
	}
	if _, err := asn1.Unmarshal(der, &c); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 1024)
	rand.Read(b)
	b[0] = 0 // below any modulus
	c.Signature = asn1.BitString{Bytes: b, BitLength: 8 * len(b)}
	return must[[]byte](t)(asn1.Marshal(c))
}

// leafWith returns a certificate for any key, signed by our member CA.
func (s fixture) leafWith(t testing.TB, key crypto.Signer, names []string,
	change func(*x509.Certificate)) tls.Certificate {
	t.Helper()
	from, to := validity()
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: "are-we-alive agent"}, NotBefore: from, NotAfter: to,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: bothUses, BasicConstraintsValid: true, DNSNames: names,
	}
	if change != nil {
		change(c)
	}
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, c, s.ours.member.cert, key.Public(), s.ours.member.key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// leafOfSize returns an agent's certificate of exactly size bytes.
func (s fixture) leafOfSize(t testing.TB, size int) tls.Certificate {
	t.Helper()
	pad := 1000
	for range 5 {
		own := forgery{subject: "x"}.make(t)
		c := s.leafWith(t, keyOf(own), s.names, func(c *x509.Certificate) {
			c.SerialNumber = big.NewInt(7)
			c.ExtraExtensions = []pkix.Extension{{Id: []int{1, 3, 6, 1, 4, 1, 99999}, Value: make([]byte, pad)}}
		})
		if len(c.Certificate[0]) == size {
			return c
		}
		pad += size - len(c.Certificate[0])
	}
	t.Fatalf("no certificate of %d bytes", size)
	return tls.Certificate{}
}

// manyURIs adds n URIs to a certificate. They are the slowest names to parse.
func manyURIs(n int) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.URIs = slices.Repeat([]*url.URL{{Scheme: "a", Opaque: "b"}}, n) }
}

func manyExtensions(n int) func(*x509.Certificate) {
	return func(c *x509.Certificate) {
		for i := range n {
			c.ExtraExtensions = append(c.ExtraExtensions, pkix.Extension{Id: []int{1, 2, i}, Value: []byte{}})
		}
	}
}

// costCases returns valid, invalid and deliberately expensive chains, by name.
func (s fixture) costCases(t testing.TB) map[string]costCase {
	agent := agentLeaf(uidA, "n1", []authorities{s.ours})
	ours := s.leafOf(t, s.ours.member, agent)
	refused := func(c tls.Certificate) costCase {
		return costCase{c, "", awa.ErrNoAgent, awa.ErrNoAgent,
			"what answers there in TLS is not an agent", "a client's certificate is not from this cluster"}
	}
	otherKey := func(c tls.Certificate) costCase {
		return costCase{c, "", ErrOtherKey, ErrOtherKey, "the agent there has another key (", "a client has another key ("}
	}
	cut := func(c tls.Certificate) costCase {
		return costCase{cert: c, client: awa.ErrNoAgent, server: awa.ErrNoAgent, clientSays: "its TLS handshake has " +
			"more than 8 KiB", serverSays: "a client's TLS handshake has more than 8 KiB"}
	}
	rsaKey := must[*rsa.PrivateKey](t)(rsa.GenerateKey(rand.Reader, 2048))
	ecdsaKey := must[*ecdsa.PrivateKey](t)(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	// crypto/tls itself refuses an X25519 key, which can't sign.
	exchange := tls.Certificate{PrivateKey: ours.PrivateKey, Certificate: [][]byte{
		bytes.Replace(ours.Certificate[0], []byte("\x2b\x65\x70\x03\x21"), []byte("\x2b\x65\x6e\x03\x21"), 1),
	}}
	self := func(key crypto.Signer) tls.Certificate {
		from, to := validity()
		c := &x509.Certificate{Subject: pkix.Name{CommonName: "www.example.org"}, NotBefore: from, NotAfter: to}
		return tls.Certificate{Certificate: [][]byte{must[[]byte](t)(x509.CreateCertificate(rand.Reader, c, c, key.Public(),
			key))}, PrivateKey: key}
	}
	forged := func(change func(*x509.Certificate)) tls.Certificate {
		c := s.leafWith(t, keyOf(ours), s.names, change)
		der := c.Certificate[0]
		der[len(der)-40] ^= 1 // in the first half of the signature, so that only a full verification fails
		return c
	}
	foreign := s.leafOf(t, s.theirs.member, agentLeaf(uidA, "n1", []authorities{s.theirs}))
	expired := forgery{
		subject: agent.subject, names: s.names, uses: bothUses, parent: s.ours.member.cert, signer: s.ours.member.key,
		from: time.Unix(0, 0), to: time.Now().Add(-time.Hour),
	}.make(t)
	nameless := s.leafWith(t, keyOf(ours), s.names, func(c *x509.Certificate) {
		c.Subject = pkix.Name{Organization: []string{organisation}, CommonName: memberName} // the issuer's, so no key id
	})
	return map[string]costCase{
		"one of ours":              {cert: ours, role: awa.RoleMember},
		"one of ours and its CA":   {cert: withChain(ours, s.ours.member.cert), role: awa.RoleMember},
		"its CA as of a check key": {cert: withChain(ours, s.stolen.member.cert), role: awa.RoleMember},
		"ours, then costly ones": {cert: tls.Certificate{PrivateKey: ours.PrivateKey,
			Certificate: slices.Concat(ours.Certificate, costlyChain(t, 4, s.names).Certificate[1:])}, role: awa.RoleMember},

		"ours, of RSA":    refused(s.leafWith(t, rsaKey, s.names, nil)),
		"ours, of ECDSA":  refused(s.leafWith(t, ecdsaKey, s.names, nil)),
		"ours, of X25519": {exchange, "", awa.ErrNoAgent, "?", "is of an unknown kind", "unsupported"},

		"RSA":                               refused(self(rsaKey)),
		"ECDSA":                             refused(self(ecdsaKey)),
		"a stranger's":                      refused(self(keyOf(ours))),
		"ours, with a stranger's signature": refused(forged(nil)),
		"another cluster's":                 otherKey(foreign),
		"another's, then ours":              otherKey(withChain(foreign, s.ours.member.cert)),
		"without the CA's id":               otherKey(nameless),
		"expired": {cert: expired, client: ErrExpired, server: ErrExpired, clientSays: "its certificate is valid from",
			serverSays: "its certificate is valid from"},
		"expired and its CA": {cert: withChain(expired, s.ours.member.cert), client: ErrExpired, server: ErrExpired,
			clientSays: "its certificate is valid from", serverSays: "its certificate is valid from"},
		"4 costly intermediates": otherKey(costlyChain(t, 4, s.names)),
		"100 costly ones":        cut(costlyChain(t, 100, s.names)),
		"12 KiB in one":          cut(s.leafOfSize(t, 12<<10)),
		"100 copies of our CA":   cut(withChain(ours, slices.Repeat([]*x509.Certificate{s.ours.member.cert}, 100)...)),
		"7 KiB of names":         refused(forged(manyURIs(1400))),
		"7 KiB of extensions":    refused(forged(manyExtensions(750))),
	}
}

// threadTime returns this thread's CPU time. Getrusage is only accurate to a few milliseconds.
func threadTime(t testing.TB) time.Duration {
	t.Helper()
	var at unix.Timespec
	testaid.NoError(t, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &at))
	return time.Duration(at.Nano())
}

// costOf returns the CPU time that do uses on the calling thread.
func costOf(t testing.TB, do func()) time.Duration {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := threadTime(t)
	do()
	return threadTime(t) - before
}

// presentAsClient presents a certificate to an agent. It returns the granted role, and the agent's CPU time and
// error.
func presentAsClient(t testing.TB, agent *Keyring, cert *tls.Certificate) (role awa.Role, cost time.Duration, err error) {
	t.Helper()
	inner := listen(t)
	defer inner.Close()
	raw := must[net.Conn](t)(net.Dial("tcp", inner.Addr().String()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		config := baseConfig()
		config.InsecureSkipVerify = true
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil }
		runClient(raw, config)
	}()
	var reported error
	ln := agent.Listener(inner, func(_ net.Addr, err error) { reported = err })
	conn := must[net.Conn](t)(ln.Accept()).(*serverConn)
	conn.SetDeadline(time.Now().Add(testTimeout))
	cost = costOf(t, func() { err = conn.Handshake() })
	if err == nil {
		role, _ = agent.RoleOf(conn.ConnectionState())
		b := make([]byte, 1)
		conn.Read(b)
		conn.Write(b)
	}
	conn.Close()
	<-ended
	return role, cost, reported
}

// presentAsServer presents a certificate to a client that calls agent A. It returns the client's CPU time and
// error.
func presentAsServer(t testing.TB, client *Keyring, cert *tls.Certificate) (cost time.Duration, err error) {
	t.Helper()
	config := baseConfig()
	config.ClientAuth = tls.RequireAnyClientCert
	config.Certificates = []tls.Certificate{*cert}
	raw, far := socketPair(t)
	var serving sync.WaitGroup
	serving.Go(func() { runServer(tls.Server(far, config)) })
	defer serving.Wait()
	var conn net.Conn
	cost = costOf(t, func() { conn, err = client.Connect(t.Context(), raw, Target{UID: uidA}) })
	if err == nil {
		conn.Close()
	}
	return cost, err
}

// medianRatio returns how many times as much one certificate costs as another. It measures them in turn, because the speed
// of a shared processor changes.
func medianRatio(costOf func(*tls.Certificate) time.Duration, cert, yardstick *tls.Certificate) float64 {
	ratios := make([]float64, 15)
	for i := range ratios {
		ratios[i] = float64(costOf(cert)) / float64(costOf(yardstick))
	}
	slices.Sort(ratios)
	return ratios[len(ratios)/2]
}

// Each chain is accepted, or refused with a clear message. A refusal costs little more than that of an ordinary
// stranger, because at most one signature is verified. Verifying one of the intermediates would cost as much as
// ten strangers.
func TestKeyring_presented(t *testing.T) {
	s := newFixture(t)
	agent, client := newAgent(t, uidB, "n2", s.key), newClient(t, awa.RoleCheck, s.key.Check())
	all := s.costCases(t)
	nobody, plain := tls.Certificate{}, all["a stranger's"].cert
	const times = 4 // allowed multiple of a stranger's cost; parsing 7 KiB of URIs uses half of it
	costs := map[string]func(*tls.Certificate) time.Duration{
		"server": func(cert *tls.Certificate) time.Duration {
			_, cost, _ := presentAsClient(t, agent, cert)
			return cost
		},
		"client": func(cert *tls.Certificate) time.Duration {
			cost, _ := presentAsServer(t, client, cert)
			return cost
		},
	}
	checkError := func(t *testing.T, err error, want awa.Code, text string) {
		t.Helper()
		if codeOf(err) != want || !strings.Contains(err.Error(), text) {
			t.Errorf("%v, want %q: …%s…", err, want, text)
		}
		checkMessages(t, err)
	}
	t.Run("nothing", func(t *testing.T) {
		role, _, err := presentAsClient(t, agent, &nobody)
		if role != "" {
			t.Errorf("its role is %q", role)
		}
		checkError(t, err, ErrNoCertificate, "a client showed no certificate")
	})
	for name, p := range all {
		t.Run(name, func(t *testing.T) {
			role, _, err := presentAsClient(t, agent, &p.cert)
			if role != p.role {
				t.Errorf("as a client its role is %q, want %q: %v", role, p.role, err)
			}
			_, byClient := presentAsServer(t, client, &p.cert)
			if (byClient == nil) != (p.role == awa.RoleMember) {
				t.Errorf("as a server: %v", byClient)
			}
			if p.role != "" {
				return
			}
			checkError(t, err, p.server, p.serverSays)
			checkError(t, byClient, p.client, p.clientSays)
			if testing.Short() { // measuring takes many handshakes
				return
			}
			for side, costOf := range costs {
				if ratio := medianRatio(costOf, &p.cert, &plain); ratio > times {
					t.Errorf("it costs the %s %.1f times as much as an ordinary stranger", side, ratio)
				}
			}
		})
	}
}
