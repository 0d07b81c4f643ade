package probe

import (
	"context"
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// ownServerError is the error of a probe that went to the agent's own server in place of the node. Its text says why.
type ownServerError string

func (e ownServerError) Error() string { return "would check itself: " + string(e) }

func (ownServerError) Is(target error) bool { return target == awa.ErrCantPing }

func isOwnServer(err error) bool {
	_, ok := errors.AsType[ownServerError](err)
	return ok
}

// wasNotSent reports whether a probe lacked a socket or an address. It has disturbed nobody, so the next can follow at once.
func wasNotSent(err error) bool { return errors.Is(err, awa.ErrCantPing) && !isOwnServer(err) }

// withoutOwnServer returns a Config whose Connect and Echo take nothing from the agent's own server for evidence: no
// answer, no refusal and no silence. They still try, because that looks the name up and so notices its correction.
func (cfg Config) withoutOwnServer() Config {
	if cfg.LeadsHere == nil {
		return cfg
	}
	outcome := func(host string, err error) error {
		why := cfg.LeadsHere(host)
		if why == "" || awa.StageOf(err) == awa.StageResolve { // the name has lost those addresses
			return err
		}
		// The stage tells this cause from a lack of permission and from a failed lookup.
		return &awa.PingError{Stage: awa.StageReply, Err: ownServerError(why)}
	}
	guarded := cfg
	guarded.Connect = func(ctx context.Context, host string, ports []awa.Port, done func(time.Duration, error)) {
		cfg.Connect(ctx, host, ports, func(handshake time.Duration, err error) { done(handshake, outcome(host, err)) })
	}
	guarded.Echo = func(ctx context.Context, host string, sent func(), done func(time.Duration, error)) {
		sentToNode := func() {
			if cfg.LeadsHere(host) == "" {
				sent()
			}
		}
		cfg.Echo(ctx, host, sentToNode, func(rtt time.Duration, err error) { done(rtt, outcome(host, err)) })
	}
	return guarded
}
