package awa

import "testing"

// The texts are what released agents send.
func TestNodeStatus_Cause(t *testing.T) {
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
		{StageResolve, "connection refused", CauseOther},
	} {
		if got := (NodeStatus{Stage: c.stage, Error: c.text}).Cause(); got != c.want {
			t.Errorf("%s: %s: cause %d, want %d", c.stage, c.text, got, c.want)
		}
	}
}
