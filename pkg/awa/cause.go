package awa

import "strings"

// Cause classifies why a ping failed. Outputs use it to choose their wording and advice.
type Cause int

// The causes. The caller is the agent that pinged.
const (
	CauseOther         Cause = iota // none of these, or no failure
	CauseNoSuchHost                 // the name server doesn't know the name
	CauseNoAnswer                   // the server doesn't answer the connection attempt
	CauseRefused                    // the server is up, and nothing listens on the agent's port
	CausePortClosed                 // like CauseRefused, for a node without an agent
	CauseTimeout                    // timeout at a stage other than connect
	CauseOtherKey                   // the two agents have different keys
	CauseCallerKeyless              // only the node has a key
	CauseCalledKeyless              // only the caller has a key
	CauseClock                      // one side's clock is outside a certificate's validity
	CauseOtherCluster               // an agent of another cluster answers
)

// Cause returns why the ping failed. Released agents send only Stage and Error, so the texts below are part of the
// protocol.
func (n NodeStatus) Cause() Cause {
	begins := func(text string) bool { return strings.HasPrefix(n.Error, text) }
	switch {
	case n.Stage == StageResolve && n.Error == NoSuchHost:
		return CauseNoSuchHost
	case n.Stage == StageConnect && (begins(NoAnswerWithin) || n.Error == noRoute):
		return CauseNoAnswer
	case n.Stage == StageConnect && n.Error == Refused:
		return CauseRefused
	case n.Error == PortClosed:
		return CausePortClosed
	case begins(NoAnswerWithin):
		return CauseTimeout
	case begins(OtherKey), begins(KeyNotAccepted):
		return CauseOtherKey
	case begins(CallerKeyless):
		return CauseCallerKeyless
	case begins(CalledKeyless):
		return CauseCalledKeyless
	case n.Stage == StageTLS && strings.Contains(n.Error, "clock"):
		return CauseClock
	case begins(FromOtherCluster):
		return CauseOtherCluster
	}
	return CauseOther
}

// The prefixes of NodeStatus.Error for each cause.
const (
	NoSuchHost       = "no such host"
	NoAnswerWithin   = "no answer within "
	noRoute          = "no route to host" // a server in the same network doesn't answer
	Refused          = "connection refused"
	OtherKey         = "the agent there has another key ("
	KeyNotAccepted   = "it does not accept the key of its caller ("
	CallerKeyless    = "the agent there speaks TLS only, and was called without a key"
	CalledKeyless    = "it answers in plain HTTP and not in TLS"
	FromOtherCluster = "an agent of another cluster answers there"
)
