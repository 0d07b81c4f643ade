package delivery

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
)

// localError marks an error whose words are all from this server, and keeps its text.
type localError struct{ error }

// Unwrap returns the marked error.
func (e localError) Unwrap() error { return e.error }

// redirectedError marks an error about a host that a redirect has named, and keeps its text.
type redirectedError struct{ error }

// Unwrap returns the marked error.
func (e redirectedError) Unwrap() error { return e.error }

// briefCause describes a failed exchange without the words of a server, or returns "" if the text of err has none.
// An unknown error is assumed to have some, because the libraries quote what they can't parse.
func briefCause(err error) string {
	_, isRedirected := errors.AsType[redirectedError](err)
	_, isLocal := errors.AsType[localError](err)
	_, isFromSocket := errors.AsType[*net.OpError](err) // or a TLS alert, whose text is Go's
	certificate, isCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case isRedirected:
		return "it redirects to another host, which fails"
	case isCertificate:
		return certificateFault(certificate.Err)
	case isLocal, isFromSocket, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ""
	}
	return "the server's answer is invalid"
}

// certificateFault says what is wrong with a certificate, without quoting it.
func certificateFault(err error) string {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "the server's certificate is for another name"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "the server's certificate has expired or isn't valid yet"
	}
	return "the server's certificate is invalid"
}
