package awa

import (
	"context"
	"syscall"
	"testing"
)

// The texts are what released agents send.
func TestCauseInText(t *testing.T) {
	for _, c := range []struct {
		stage Stage
		text  string
		want  Cause
	}{
		{StageResolve, "no such host", CauseNoSuchHost},
		{StageConnect, "no answer within 1s", CauseNoAnswer},
		{StageConnect, "no route to host", CauseNoAnswer},
		{StageConnect, "connection refused", CauseRefused},
		{StageConnect, PortClosed, CausePortClosed},
		{StageReply, "no answer within 1s", CauseTimeout},
		{StageTLS, "the agent there has another key (ab)", CauseOtherKey},
		{StageTLS, "it does not accept the key of its caller (ab)", CauseOtherKey},
		{StageTLS, "the agent there speaks TLS only, and was called without a key", CauseCallerKeyless},
		{StageTLS, "it answers in plain HTTP and not in TLS", CauseCalledKeyless},
		{StageTLS, "its clock says that the certificate of its caller has expired", CauseClock},
		{StageReply, "an agent of another cluster answers there (clock1)", CauseOtherCluster},
		{StageReply, "another agent answers there: n1", CauseOtherAgent},
		{StageReply, "something answers there that is not an awa-agent", CauseNotAgent},
		{StageConnect, "network is unreachable", CauseNoNetwork},
		{StageResolve, "name server 10.0.0.53: connection refused", CauseNameServerDown},
		{StageResolve, "no answer within 1s", CauseNameServer},
		{StageReply, "connection refused", CauseOther},
	} {
		if got := causeInText(c.stage, c.text); got != c.want {
			t.Errorf("%s: %s: cause %d, want %d", c.stage, c.text, got, c.want)
		}
	}
}

func TestCauseOf(t *testing.T) {
	for _, c := range []struct {
		stage Stage
		err   error
		want  Cause
	}{
		{StageResolve, ErrNoSuchHost, CauseNoSuchHost},
		{StageResolve, &NameServerError{"10.0.0.53", syscall.ECONNREFUSED}, CauseNameServerDown},
		{StageResolve, context.DeadlineExceeded, CauseNameServer},
		{StageConnect, context.DeadlineExceeded, CauseNoAnswer},
		{StageConnect, syscall.EHOSTUNREACH, CauseNoAnswer},
		{StageConnect, syscall.ENETUNREACH, CauseNoNetwork},
		{StageConnect, syscall.ECONNREFUSED, CauseRefused},
		{StageConnect, syscall.EPERM, CauseOther},
		{StageResolve, ErrShortage, CauseOther},
		{StageTLS, context.DeadlineExceeded, CauseTimeout},
		{StageTLS, ErrOtherKey, CauseOtherKey},
		{StageTLS, Faultf(ErrPlainHTTP, "as an agent says it"), CauseCallerKeyless},
		{StageTLS, ErrPlainHTTP, CauseCalledKeyless},
		{StageTLS, ErrExpired, CauseClock},
		{StageTLS, ErrOtherAgent, CauseOtherAgent},
		{StageReply, ErrNoAgent, CauseNotAgent},
	} {
		got := CauseOf(&PingError{Stage: c.stage, Err: c.err})
		if got != c.want || CauseNamed(got.Name()) != got {
			t.Errorf("%s: %v: cause %q, want %q", c.stage, c.err, got.Name(), c.want.Name())
		}
	}
}
