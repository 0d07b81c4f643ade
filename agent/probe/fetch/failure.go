package fetch

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
)

// Failure is why a website doesn't work. Text has nothing of its answer.
type Failure struct {
	Cause awa.Cause
	Text  string
}

// Error returns f.Text.
func (f *Failure) Error() string { return f.Text }

// describe returns the value of Outcome.Err for the error that has ended a request.
func (r *request) describe(ctx context.Context, err error) error {
	forbidden, isForbidden := errors.AsType[forbiddenError](err)
	lookup, isLookup := errors.AsType[*awa.PingError](err)
	own, isOwn := errors.AsType[*Failure](err)
	switch {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, awa.ErrShortage):
		return &awa.PingError{Stage: r.stage, Err: awa.ErrShortage}
	case isLookup && errors.Is(err, awa.ErrCantPing):
		return lookup
	case isForbidden && r.redirects == 0:
		r.LeadsHere = true
		own = &Failure{awa.CauseNoSuchHost, "name leads to " + string(forbidden)}
	case isForbidden:
		own = &Failure{awa.CauseRedirects, "redirects to " + string(forbidden)}
		return &awa.PingError{Stage: awa.StageReply, Err: own}
	case !isOwn:
		own = r.classify(err, ctx.Err() != nil)
	}
	return &awa.PingError{Stage: r.stage, Err: own}
}

// classify names an error of the network or of a library. isLate is set if the request's time has run out.
func (r *request) classify(err error, isLate bool) *Failure {
	isBroken := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
	switch {
	case r.stage == awa.StageResolve && errors.Is(err, awa.ErrNoSuchHost):
		return &Failure{awa.CauseNoSuchHost, "name unknown"}
	case r.stage == awa.StageResolve:
		return &Failure{awa.CauseNameServer, "name lookup fails"}
	case r.stage == awa.StageConnect && errors.Is(err, syscall.ECONNREFUSED):
		return &Failure{awa.CausePortClosed, awa.PortClosed}
	case r.stage == awa.StageConnect && lacksRoute(err):
		return &Failure{awa.CauseNoNetwork, "no route"}
	case r.stage == awa.StageConnect:
		return &Failure{awa.CauseNoAnswer, "no answer"}
	case isLate && r.Web.Status != 0:
		return &Failure{awa.CauseNoReply, "no complete reply within " + awa.Ago(Timeout)}
	case isLate:
		return &Failure{awa.CauseNoReply, "no reply within " + awa.Ago(Timeout)}
	case r.stage == awa.StageTLS:
		return cmp.Or(classifyCertificate(err), classifyHandshake(err))
	case isBroken:
		return &Failure{awa.CauseBadReply, "breaks the connection"}
	}
	return &Failure{awa.CauseBadReply, "no valid reply"}
}

// classifyCertificate returns nil unless a certificate was refused.
func classifyCertificate(err error) *Failure {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	isOutOfDate := isInvalid && invalid.Reason == x509.Expired
	_, isOtherName := errors.AsType[x509.HostnameError](err)
	_, isRefused := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case isOutOfDate && time.Now().Before(invalid.Cert.NotBefore):
		return &Failure{awa.CauseCertExpired, "certificate is not valid yet"}
	case isOutOfDate:
		return &Failure{awa.CauseCertExpired, "certificate has expired"}
	case isOtherName:
		return &Failure{awa.CauseCertName, "certificate is for another name"}
	case isRefused:
		return &Failure{awa.CauseCertUntrusted, "certificate is not trusted"}
	}
	return nil
}

func classifyHandshake(err error) *Failure {
	if _, isPlain := errors.AsType[tls.RecordHeaderError](err); isPlain {
		return &Failure{awa.CauseBadReply, "answers without TLS"}
	}
	return &Failure{awa.CauseHandshake, "TLS handshake fails"}
}
