package trust

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// The codes of a Failure. It can also have awa.ErrNoAgent (the peer's certificate is not one of ours),
// awa.ErrOtherAgent or awa.ErrPlainHTTP.
const (
	// ErrOtherKey: one side's key is not among the other's. It is another
	// cluster, or a rotation that left a server out.
	ErrOtherKey awa.Code = "other_key"
	// ErrExpired: by this side's clock a certificate has expired or is not yet valid.
	ErrExpired awa.Code = "expired"
	// ErrNoCertificate: the client showed no certificate.
	ErrNoCertificate awa.Code = "no_certificate"
	// ErrRefused: the peer rejected our certificate without a specific reason.
	ErrRefused awa.Code = "refused"
	// ErrNoTLS: the peer sent neither TLS nor HTTP, or its TLS version is too old.
	ErrNoTLS awa.Code = "no_tls"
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

// ClientError converts a client's TLS error to a *Failure, and returns other errors unchanged. The error can come from
// the handshake or the first request, because in TLS 1.3 a client learns of a refused certificate only when it reads.
func (k *Keyring) ClientError(err error) error {
	if err == nil {
		return nil
	}
	h := k.now.Load()
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return h.notTLS(header, err)
	}
	if alert, ok := alertIn(err); ok {
		return h.refusal(alert, err)
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return h.badServer(bad, err)
	}
	switch {
	case errors.Is(err, errTooMuch):
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: fmt.Sprintf("its TLS handshake has more than %d KiB, "+
			"so it is not an agent: correct the address", maxHandshake>>10)}
	case strings.HasPrefix(err.Error(), errServerKey):
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: "its certificate is of an unknown kind, so it is not " +
			"an agent: correct the address"}
	}
	return err
}

// notTLS returns the Failure for a server that did not answer with TLS.
func (h *holding) notTLS(header tls.RecordHeaderError, err error) error {
	if string(header.RecordHeader[:]) == "HTTP/" {
		return &Failure{Code: awa.ErrPlainHTTP, Err: err, Text: awa.CalledKeyless + ": if it is an agent, give it " +
			"the cluster key and restart it; otherwise correct the address"}
	}
	return &Failure{Code: ErrNoTLS, Err: err, Text: "it speaks no TLS: if it is an agent, give it the cluster " +
		"key; otherwise correct the address"}
}

// TLS alerts, RFC 8446 section 6.
const (
	alertBadRecord           = 20
	alertHandshakeFailure    = 40
	alertBadCertificate      = 42
	alertUnsupported         = 43
	alertCertificateExpired  = 45
	alertCertificateUnknown  = 46
	alertUnknownCA           = 48
	alertProtocolVersion     = 70
	alertInsufficient        = 71
	alertCertificateRequired = 116
)

// alertIn returns the alert that the peer sent. crypto/tls doesn't export the alert type, but it is a uint8.
func alertIn(err error) (uint8, bool) { return alertOf("remote error", err) }

// alertOf finds an alert that either side sent; by says which.
func alertOf(by string, err error) (uint8, bool) {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Op != by {
		return 0, false
	}
	v := reflect.ValueOf(op.Err)
	if v.Kind() != reflect.Uint8 {
		return 0, false
	}
	return uint8(v.Uint()), true
}

// refusal returns the Failure for a server that sent an alert.
func (h *holding) refusal(alert uint8, err error) error {
	f := &Failure{Code: ErrRefused, Err: err}
	switch alert {
	// Agents send bad_certificate, and older ones unknown_ca. The cause must be a different key, because our
	// certificate is well-formed and we have verified that the server is an agent.
	case alertUnknownCA, alertBadCertificate:
		f.Code = ErrOtherKey
		f.Text = fmt.Sprintf(awa.KeyNotAccepted+"%s): add this key to its key file, or use the same key file on both sides",
			h.all[0].id)
	case alertCertificateRequired:
		f.Code = ErrNoCertificate
		f.Text = "it wants a certificate and got none: name the key file (--key-file, check_awa -k)"
	case alertCertificateExpired:
		f.Code = ErrExpired
		f.Text = "its clock says that the certificate of its caller has expired: set the clock of that server"
	case alertProtocolVersion, alertInsufficient, alertHandshakeFailure:
		f.Code = ErrNoTLS
		f.Text = "it speaks no TLS 1.3 with X25519 and Ed25519, so it is not an agent: correct the address"
	case alertCertificateUnknown, alertUnsupported:
		f.Text = "it does not accept the certificate of its caller: use the same key file, and compare the clocks"
	default:
		f.Text = fmt.Sprintf("it ended the TLS connection (alert %d): check its log, or correct the address if it is "+
			"not an agent", alert)
	}
	return f
}

// badServer returns the Failure for a server certificate that we rejected.
func (h *holding) badServer(bad *tls.CertificateVerificationError, err error) error {
	if len(bad.UnverifiedCertificates) == 0 {
		return err
	}
	cert := bad.UnverifiedCertificates[0]
	// Verify checks the name before the chain, so check the chain before reporting "another agent".
	if _, wrongName := errors.AsType[x509.HostnameError](bad.Err); wrongName {
		_, chain := cert.Verify(x509.VerifyOptions{Roots: h.members})
		if chain == nil && slices.Contains(cert.DNSNames, AnyAgent) {
			return h.otherAgent(cert, err)
		}
		bad = &tls.CertificateVerificationError{UnverifiedCertificates: bad.UnverifiedCertificates, Err: chain}
	}
	if f := expired(cert, bad.Err, err); f != nil {
		return f
	}
	switch cert.Issuer.CommonName {
	case memberName:
		if h.knows(cert) {
			return &Failure{Code: awa.ErrNoAgent, Err: err, Text: "its certificate names this cluster, but it is not an " +
				"agent: correct the address"}
		}
		return &Failure{Code: ErrOtherKey, Err: err, Text: fmt.Sprintf(awa.OtherKey+"%s) than its caller (%s): "+
			"use the same key file on both sides, or correct the address", keyOfCert(cert), strings.Join(h.ids(), ", "))}
	case checkName:
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: "it shows a certificate of the check role, so it is " +
			"not an agent: correct the address"}
	}
	return &Failure{Code: awa.ErrNoAgent, Err: err, Text: fmt.Sprintf("what answers there in TLS is not an agent, its "+
		"certificate is issued by %q: correct the address", awa.Clip(cert.Issuer.CommonName))}
}

func (h *holding) otherAgent(cert *x509.Certificate, err error) error {
	f := &Failure{Code: awa.ErrOtherAgent, UID: uidIn(cert), Err: err}
	who := "another agent of this cluster answers there"
	if f.UID != "" {
		who += " (uid " + f.UID + ")"
	}
	f.Text = who + ": correct host and port of the node, or remove the node if it is gone"
	return f
}

// knows reports whether a certificate says that it comes from a key of ours.
func (h *holding) knows(cert *x509.Certificate) bool {
	return slices.Contains(h.ids(), keyOfCert(cert))
}

// keyOfCert is the id of the key that a certificate says it comes from.
func keyOfCert(cert *x509.Certificate) string { return idOf(issuerID(cert)) }

// expired returns a Failure if cause says that one of our certificates is outside its validity period, or nil.
func expired(cert *x509.Certificate, cause, err error) error {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](cause)
	if !ok || invalid.Reason != x509.Expired || cert.Issuer.CommonName != memberName &&
		cert.Issuer.CommonName != checkName {
		return nil
	}
	const minute = "2006-01-02 15:04"
	return &Failure{Code: ErrExpired, Err: err, Text: fmt.Sprintf("its certificate is valid from %s to %s, and "+
		"the clock shows %s (UTC): set the clock, or run awa-agent key cert",
		cert.NotBefore.Format(minute), cert.NotAfter.Format(minute), time.Now().UTC().Format(minute))}
}

// Errors of crypto/tls that have no type. A test pins their texts.
const (
	errNobody = "tls: client didn't provide a certificate"
	// Returned before VerifyConnection runs, for key types such as DSA.
	errClientKey = "tls: client certificate contains an unsupported public key"
	errServerKey = "tls: server's certificate contains an unsupported type of public key"
)

// ServerError converts an agent's handshake error to a *Failure. It returns other errors unchanged, such as broken
// connections and timeouts.
func (k *Keyring) ServerError(err error) error {
	if err == nil {
		return nil
	}
	h := k.now.Load()
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		if isHTTP(header.RecordHeader[:]) {
			return &Failure{Code: awa.ErrPlainHTTP, Err: err, Text: "a client speaks plain HTTP to this TLS port: give " +
				"it a key file or a certificate (awa-agent key cert)"}
		}
		return &Failure{Code: ErrNoTLS, Err: err, Text: "what a client sent is not TLS: it is not a client of an agent; " +
			"find out what calls this port"}
	}
	if alert, ok := alertIn(err); ok {
		return h.refusedBy(alert, err)
	}
	// OpenSSL (and so curl) sends its alert unencrypted after encryption has started, so it arrives as a bad record.
	if alert, ok := alertOf("local error", err); ok && alert == alertBadRecord {
		return h.refusedBy(alertBadCertificate, err)
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(bad.UnverifiedCertificates) > 0 {
		return h.badClient(bad.UnverifiedCertificates[0], bad.Err, err)
	}
	switch {
	case errors.Is(err, errTooMuch):
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: fmt.Sprintf("a client's TLS handshake has more than %d "+
			"KiB: find out what calls this port", maxHandshake>>10)}
	case strings.HasPrefix(err.Error(), errClientKey):
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: "a client's certificate is of an unknown kind: make " +
			"one with awa-agent key cert"}
	case err.Error() == errNobody:
		return &Failure{Code: ErrNoCertificate, Err: err, Text: "a client showed no certificate: give it a key file " +
			"or a certificate (awa-agent key cert)"}
	}
	return err
}

// refusedBy returns the Failure for a client that sent an alert.
func (h *holding) refusedBy(alert uint8, err error) error {
	switch alert {
	case alertUnknownCA, alertBadCertificate, alertCertificateUnknown, alertUnsupported:
		return &Failure{Code: ErrRefused, Err: err, Text: fmt.Sprintf("a client does not accept the agent's "+
			"certificate (key %s): it has another key, or meant another agent", h.all[0].id)}
	case alertCertificateExpired:
		return &Failure{Code: ErrExpired, Err: err, Text: "a client's clock says that the agent's certificate has " +
			"expired: set the client's clock"}
	}
	return &Failure{Code: ErrRefused, Err: err, Text: fmt.Sprintf("a client ended the TLS handshake (alert %d): its "+
		"own message may say why", alert)}
}

// badClient returns the Failure for a client certificate that we rejected.
func (h *holding) badClient(cert *x509.Certificate, cause, err error) error {
	if f := expired(cert, cause, err); f != nil {
		return f
	}
	issuer := cert.Issuer.CommonName
	if issuer != memberName && issuer != checkName {
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: fmt.Sprintf("a client's certificate is issued by %q "+
			"and not by this cluster: make one with awa-agent key cert", awa.Clip(issuer))}
	}
	if h.knows(cert) {
		return &Failure{Code: awa.ErrNoAgent, Err: err, Text: "a client's certificate is forged: find out who calls " +
			"this port"}
	}
	return &Failure{Code: ErrOtherKey, Err: err, Text: fmt.Sprintf("a client has another key (%s, ours: %s): use "+
		"the same key file on both sides, or stop its calls", keyOfCert(cert), strings.Join(h.ids(), ", "))}
}

// isHTTP reports whether the first bytes of a connection are an HTTP request's:
// the beginning of a method, in capital letters.
func isHTTP(b []byte) bool {
	for i, c := range b {
		if c == ' ' && i >= 3 {
			return true
		}
		if c < 'A' || c > 'Z' {
			return false
		}
	}
	return len(b) > 0
}

// IsKeyRefused reports whether an agent and this side do not accept each other's key, or
// this side has none.
func IsKeyRefused(err error) bool {
	return errors.Is(err, ErrOtherKey) || errors.Is(err, ErrRefused) || errors.Is(err, awa.ErrPlainHTTP)
}
