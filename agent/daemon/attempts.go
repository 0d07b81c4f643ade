package daemon

import (
	"context"
	"sync"

	"are-we-alive/agent/notify"
)

// runNotifications runs the dispatcher and the log of its attempts. The log ends last, so that it stores the last attempt.
func (d *Daemon) runNotifications(ctx context.Context) error {
	logging, stop := context.WithCancel(context.WithoutCancel(ctx))
	var log sync.WaitGroup
	defer log.Wait()
	defer stop()
	log.Go(func() { d.attempts.Run(logging) })
	return d.dispatcher.Run(ctx)
}

// expectAttempts starts the metrics of the channels.
func (d *Daemon) expectAttempts(s notify.Settings) {
	if s.Script != "" {
		d.attempts.Expect("on_event")
	}
	for _, t := range s.Targets {
		d.attempts.Expect(t.URL.Scheme())
	}
}
