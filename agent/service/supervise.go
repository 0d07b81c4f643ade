package service

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
)

// supervised is the part of the agent that the supervisor uses.
type supervised interface {
	Ready() <-chan struct{}
	Waiting() <-chan struct{}
	Check(context.Context) error
	Summary() string
	Reload() error
}

const (
	// joinPatience is the longest that systemd waits for an agent that has yet to join a cluster. After that, or as
	// soon as Waiting is closed, the agent counts as started and its status shows what it is waiting for. The other
	// servers may be down or still booting.
	joinPatience = 3 * time.Second
	// checkEvery is the longest interval between self-checks. Each also updates the line in systemctl status.
	checkEvery = 5 * time.Second
)

// supervisor reloads the agent on SIGHUP and, under systemd, reports its health (sd_notify(3)). It sends keep-alives
// only while the agent passes its self-check, so that systemd restarts a stuck agent.
type supervisor struct {
	agent supervised
	log   *slog.Logger
	// send sends a message to systemd. It is nil without systemd.
	send func(state string) error
	// every is the interval between self-checks.
	every time.Duration
	// hangups delivers reload requests.
	hangups <-chan os.Signal

	started   bool   // READY=1 was sent
	status    string // last status sent
	checkErr  string // error of the last self-check
	reloadErr error  // of the last reload
}

// supervise runs a supervisor until ctx ends or stop is called. It reports the shutdown to systemd.
func supervise(ctx context.Context, d supervised, log *slog.Logger, hangups <-chan os.Signal) (stop func()) {
	s := &supervisor{agent: d, log: log, every: checkEvery, hangups: hangups}
	if os.Getenv("NOTIFY_SOCKET") != "" {
		s.send = func(state string) error {
			_, err := systemd.SdNotify(false, state)
			return err
		}
	}
	limit, err := systemd.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("can't read the watchdog interval", "error", err)
	} else if limit > 0 {
		s.every = min(s.every, limit/3)
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { s.run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// run supervises until ctx ends.
func (s *supervisor) run(ctx context.Context) {
	var checkDue, joinTimeout <-chan time.Time // nil without systemd
	ready := s.agent.Ready()
	waiting := s.agent.Waiting()
	if s.send != nil {
		checkTicker := time.NewTicker(s.every)
		defer checkTicker.Stop()
		checkDue = checkTicker.C
		joinTimeout = time.After(joinPatience)
	}
	mayStart := false
	for {
		select {
		case <-ctx.Done():
			if s.send != nil && !errors.Is(context.Cause(ctx), errRestart) {
				s.notify(systemd.SdNotifyStopping)
			}
			return
		case <-s.hangups:
			s.hangUp()
			continue
		case <-ready:
			ready = nil
			joinTimeout = nil
			mayStart = true
		case <-waiting:
			waiting = nil
			mayStart = true
		case <-joinTimeout:
			mayStart = true
		case <-checkDue: // only the self-check below
		}
		s.check(ctx, mayStart)
	}
}

// check runs the self-check and reports the result to systemd. If it passes and mayStart is set, check also reports
// that the agent has started.
func (s *supervisor) check(ctx context.Context, mayStart bool) {
	if s.send == nil {
		return
	}
	within, cancel := context.WithTimeout(ctx, s.every)
	defer cancel()
	err := s.agent.Check(within)
	if ctx.Err() != nil {
		return
	}
	switch {
	case err != nil:
		if err.Error() != s.checkErr {
			s.log.Warn("self-check failed: systemd restarts the agent if this lasts", "error", err.Error())
		}
		s.checkErr = err.Error()
		s.notify()
	case mayStart && !s.started:
		s.checkErr = ""
		s.started = true
		s.notify(systemd.SdNotifyWatchdog, systemd.SdNotifyReady)
	default:
		s.checkErr = ""
		s.notify(systemd.SdNotifyWatchdog)
	}
}

// hangUp reloads the agent, and shows any error in the status. Reload itself logs the result.
func (s *supervisor) hangUp() {
	if s.started {
		s.notify(systemd.SdNotifyReloading)
	}
	s.reloadErr = s.agent.Reload()
	// After errRestart, the new agent reports that it is ready.
	if s.started && !errors.Is(s.reloadErr, errRestart) {
		s.notify(systemd.SdNotifyReady)
	}
}

// notify sends state to systemd, and the status line if it has changed.
func (s *supervisor) notify(state ...string) {
	status := s.agent.Summary()
	if s.checkErr != "" {
		status = "unhealthy: " + s.checkErr
	}
	if s.reloadErr != nil {
		status += "; " + s.reloadErr.Error()
	}
	if status != s.status {
		s.status = status
		state = append(state, "STATUS="+strings.ReplaceAll(status, "\n", " "))
	}
	if len(state) == 0 {
		return
	}
	if err := s.send(strings.Join(state, "\n")); err != nil {
		s.log.Warn("can't report the status to systemd", "error", err)
	}
}
