package trust

import (
	"cmp"
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// The codes of a Failure. It can also have awa.ErrNoAgent (the peer's certificate is not one of ours),
// awa.ErrOtherAgent or awa.ErrPlainHTTP.
const (
	// ErrOtherKey: one side's key is not among the other's. It is another
	// cluster, or a rotation that left a server out.
	ErrOtherKey = awa.ErrOtherKey
	// ErrExpired: by this side's clock a certificate has expired or is not yet valid.
	ErrExpired = awa.ErrExpired
	// ErrNoCertificate: the client showed no certificate.
	ErrNoCertificate awa.Code = "no_certificate"
	// ErrRefused: the peer rejected our certificate without a specific reason.
	ErrRefused awa.Code = "refused"
	// ErrNoTLS: the peer sent neither TLS nor HTTP, or its TLS version is too old.
	ErrNoTLS = awa.ErrNoTLS
)

// Failure is a connection that failed for a reason that a person can fix.
// errors.Is finds its code, and errors.As what crypto/tls said.
type Failure struct {
	Code awa.Code
	// Text is one sentence: what is wrong and what to do. It names no node, so it can follow "node n1: ".
	Text string
	// UID is the agent that answered in place of another one (awa.ErrOtherAgent),
	// "" when unknown.
	UID string
	Err error
}

// Error returns the sentence.
func (f *Failure) Error() string { return f.Text }

// Unwrap returns the code and the cause.
func (f *Failure) Unwrap() []error { return []error{f.Code, f.Err} }

func failure(code awa.Code, cause error, format string, args ...any) *Failure {
	return &Failure{Code: code, Err: cause, Text: fmt.Sprintf(format, args...)}
}

// TLS alerts, RFC 8446 section 6.
const (
	alertBadRecord           = 20
	alertHandshakeFailure    = 40
	alertBadCertificate      = 42
	alertUnsupported         = 43
	alertCertificateUnknown  = 46
	alertUnknownCA           = 48
	alertProtocolVersion     = 70
	alertInsufficient        = 71
	alertCertificateRequired = 116
)

// The senders of an alert, as crypto/tls names them in a *net.OpError.
const (
	byPeer = "remote error"
	byUs   = "local error"
)

// isAlert reports whether err is one of some alerts, or any alert if none is named. It compares texts, because
// crypto/tls doesn't export the type.
func isAlert(err error, by string, alerts ...tls.AlertError) bool {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Op != by || !strings.HasPrefix(op.Err.Error(), "tls: ") {
		return false
	}
	if alerts == nil {
		return true
	}
	return slices.ContainsFunc(alerts, func(a tls.AlertError) bool { return a.Error() == op.Err.Error() })
}

// ClientError converts a client's TLS error to a *Failure, and returns other errors unchanged. The error can come from
// the handshake or the first request, because in TLS 1.3 a client learns of a refused certificate only when it reads.
func (k *Keyring) ClientError(err error) error {
	if err == nil {
		return nil
	}
	header, notTLS := errors.AsType[tls.RecordHeaderError](err)
	cert := refusedCert(err)
	_, wrongName := errors.AsType[x509.HostnameError](err)
	ids := k.IDs()
	switch {
	case notTLS && string(header.RecordHeader[:]) == "HTTP/":
		return failure(awa.ErrPlainHTTP, err, awa.CalledKeyless+": if it is an agent, give it the cluster key and "+
			"restart it; otherwise correct the address")
	case fips140.Enabled() && isAlert(err, byPeer, alertHandshakeFailure):
		return failure(ErrNoTLS, err, "it speaks no TLS 1.3 with P-256, which FIPS mode needs: if it is an agent, "+
			"give it the cluster key; otherwise correct the address")
	case notTLS, isAlert(err, byPeer, alertProtocolVersion, alertInsufficient, alertHandshakeFailure):
		return failure(ErrNoTLS, err, "it speaks no TLS 1.3 with X25519 and Ed25519: if it is an agent, give it the "+
			"cluster key; otherwise correct the address")
	// The cause must be a different key, because our certificate is well-formed and the server is verified as an agent.
	case isAlert(err, byPeer, alertBadCertificate):
		return failure(ErrOtherKey, err, awa.KeyNotAccepted+"%s): add this key to its key file, or use the same key "+
			"file on both sides", ids[0])
	case isAlert(err, byPeer, alertCertificateRequired):
		return failure(ErrNoCertificate, err, "it wants a certificate and got none: name the key file (--key-file, "+
			"check_awa -k)")
	case isAlert(err, byPeer):
		return failure(ErrRefused, err, "the other side broke off the TLS connection, and may not be an agent (%v)", err)
	case errors.Is(err, errHandshakeTooLarge):
		return failure(awa.ErrNoAgent, err, "its %v, so it is not an agent: correct the address", errHandshakeTooLarge)
	case strings.HasPrefix(err.Error(), "tls: server's certificate contains an unsupported type of public key"):
		return failure(awa.ErrNoAgent, err, "its certificate is of an unknown kind, so it is not an agent: correct the address")
	case cert == nil:
		return err
	case wrongName && slices.Contains(cert.DNSNames, AnyAgent):
		f := failure(awa.ErrOtherAgent, err, "another agent of this cluster answers there (uid %s): correct host and "+
			"port of the node, or remove the node if it is gone", cmp.Or(uidIn(cert), "unknown"))
		f.UID = uidIn(cert)
		return f
	case isExpired(err):
		return expired(cert, err)
	case cert.Issuer.CommonName == memberName && !slices.Contains(ids, keyOfCert(cert)):
		return failure(ErrOtherKey, err, awa.OtherKey+"%s) than its caller (%s): use the same key file on both sides, "+
			"or correct the address", keyOfCert(cert), strings.Join(ids, ", "))
	}
	return failure(awa.ErrNoAgent, err, "what answers there in TLS is not an agent, its certificate names the issuer "+
		"%q: correct the address", words.Clip(cert.Issuer.CommonName))
}

// noCertificateText is the text of a crypto/tls error that has no type. A test pins its text.
const noCertificateText = "tls: client didn't provide a certificate"

// ServerError converts an agent's handshake error to a *Failure. It returns other errors unchanged, such as broken
// connections and timeouts.
func (k *Keyring) ServerError(err error) error {
	header, notTLS := errors.AsType[tls.RecordHeaderError](err)
	cert := refusedCert(err)
	ids := k.IDs()
	switch {
	case notTLS && isHTTP(header.RecordHeader[:]):
		return failure(awa.ErrPlainHTTP, err, "a client speaks plain HTTP to this TLS port: give it a key file or a "+
			"certificate (awa-agent key cert)")
	case notTLS:
		return failure(ErrNoTLS, err, "what a client sent is not TLS: find out what calls this port")
	// OpenSSL (and so curl) sends its alert unencrypted after encryption has started, so it arrives as a bad record.
	case isAlert(err, byPeer, alertUnknownCA, alertBadCertificate, alertCertificateUnknown, alertUnsupported),
		isAlert(err, byUs, alertBadRecord):
		return failure(ErrRefused, err, "a client does not accept the agent's certificate (key %s): it has another "+
			"key, or meant another agent", ids[0])
	case isAlert(err, byPeer):
		return failure(ErrRefused, err, "a client ended the TLS handshake (%v): its own message may say why", err)
	case errors.Is(err, errHandshakeTooLarge):
		return failure(awa.ErrNoAgent, err, "a client's %v: find out what calls this port", errHandshakeTooLarge)
	case err != nil && err.Error() == noCertificateText:
		return failure(ErrNoCertificate, err, "a client showed no certificate: give it a key file or a certificate "+
			"(awa-agent key cert)")
	case cert == nil:
		return err
	case isExpired(err):
		return expired(cert, err)
	case slices.Contains([]string{memberName, checkName}, cert.Issuer.CommonName) &&
		!slices.Contains(ids, keyOfCert(cert)):
		return failure(ErrOtherKey, err, "a client has another key (%s, ours: %s): use the same key file on both "+
			"sides, or stop its calls", keyOfCert(cert), strings.Join(ids, ", "))
	}
	return failure(awa.ErrNoAgent, err, "a client's certificate is not from this cluster, it names the issuer %q: "+
		"make one with awa-agent key cert, or find out what calls this port", words.Clip(cert.Issuer.CommonName))
}

// refusedCert returns the peer's certificate if err is this side's refusal of it, and otherwise nil.
func refusedCert(err error) *x509.Certificate {
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(bad.UnverifiedCertificates) > 0 {
		return bad.UnverifiedCertificates[0]
	}
	return nil
}

// keyOfCert returns the id of the key whose CA a certificate names as its issuer.
func keyOfCert(cert *x509.Certificate) string { return idOf(issuerID(cert)) }

// isExpired reports whether a certificate that names one of our CAs is outside its validity period.
func isExpired(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired
}

func expired(cert *x509.Certificate, err error) error {
	const minute = "2006-01-02 15:04"
	return failure(ErrExpired, err, "its certificate is valid from %s to %s, and the clock shows %s (UTC): set the "+
		"clock, or run awa-agent key cert", cert.NotBefore.Format(minute), cert.NotAfter.Format(minute),
		time.Now().UTC().Format(minute))
}

// isHTTP reports whether the first bytes of a connection are an HTTP request's:
// the beginning of a method, in capital letters.
func isHTTP(b []byte) bool {
	method, _, _ := strings.Cut(string(b), " ")
	return len(method) >= 3 && strings.Trim(method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

// IsKeyRefused reports whether an agent and this side do not accept each other's key, or
// this side has none.
func IsKeyRefused(err error) bool {
	return errors.Is(err, ErrOtherKey) || errors.Is(err, ErrRefused) || errors.Is(err, awa.ErrPlainHTTP)
}
