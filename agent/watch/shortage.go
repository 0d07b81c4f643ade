package watch

import (
	"errors"
	"time"

	"are-we-alive/pkg/awa"
)

// starvedSweepTimeouts is the number of ping timeouts after which a sweep starts no more pings, because the caller
// would soon give up. It applies only if Config.MaxOpen is so low that dead nodes delay the sweep.
const starvedSweepTimeouts = 5

// noteShortage records that this agent lacked the resources to ping a node. The node keeps its previous verdict,
// and the sweep's result is not shown.
func (s *sweep) noteShortage(err error) {
	// Keep only the underlying fault, without the stage of the ping at which it happened.
	if fault, ok := errors.AsType[*awa.Fault](err); ok {
		err = fault
	}
	s.shortageErr.CompareAndSwap(nil, &err)
}

// shortage returns the first lack of resources, such as file descriptors, that kept this sweep from pinging a node, or
// nil.
func (s *sweep) shortage() error {
	if err := s.shortageErr.Load(); err != nil {
		return *err
	}
	return nil
}

// mustStopPinging reports whether a low open-file limit has made the sweep so slow that it must start no more pings.
func (s *sweep) mustStopPinging() bool {
	return len(s.tasks) > starvedSweepTimeouts*s.m.cfg.MaxOpen && time.Since(s.began) > starvedSweepTimeouts*s.m.cfg.PingTimeout
}
