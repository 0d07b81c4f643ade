package notify

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"are-we-alive/pkg/events"
)

// beatEvery is how often the leader calls the heartbeat URL.
const beatEvery = time.Minute

// An external monitor raises an alarm when the calls stop: if no agent is on duty, sweeps hang, or notifications
// fail.

// beat queues a heartbeat call if one is due. It does not block.
func (d *Dispatcher) beat(s events.Sweep) {
	why, _ := d.Trouble()
	d.mu.Lock()
	defer d.mu.Unlock()
	if why != "" || d.heartbeat.IsZero() || !s.Duty || time.Since(d.beaten) < beatEvery {
		return
	}
	d.beaten = time.Now()
	select {
	case d.beats <- d.heartbeat:
	default: // the previous call is still pending
	}
}

// keepBeating makes the queued calls until ctx ends. If a call fails, it asks another agent to make it.
func (d *Dispatcher) keepBeating(ctx context.Context) {
	for failed := false; ; {
		select {
		case url := <-d.beats:
			err := url.Call(ctx)
			if err != nil && ctx.Err() == nil && d.askOthers(ctx, url.ID(), Text{Title: "heartbeat"},
				"can't reach the heartbeat_url: another agent called it") == nil {
				err = nil
			}
			if err != nil && !failed {
				d.agent.Log.Warn("the heartbeat_url can't be called", "error", err)
			}
			failed = err != nil
		case <-ctx.Done():
			return
		}
	}
}

// Call sends a GET request to an http or https URL, and fails on a status of 400 or more. Errors contain no
// secrets.
func (u URL) Call(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	if u.IsZero() {
		return errors.New("there is no URL")
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.open(), nil)
	if err != nil {
		return errors.New("it is not a URL")
	}
	res, err := http.DefaultClient.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("%s: %s", u, u.causeOf(failed.Err))
	}
	if err != nil {
		return fmt.Errorf("%s: %s", u, u.causeOf(err))
	}
	res.Body.Close()
	if res.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s answers %d %s", u, res.StatusCode, http.StatusText(res.StatusCode))
	}
	return nil
}
