package notify

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// beatEvery is how often the leader calls the heartbeat URL.
const beatEvery = time.Minute

// An external monitor raises an alarm when the calls stop: if no agent is on duty, sweeps hang, or notifications
// fail.

// beatDue returns the heartbeat URL, and reports whether to call it now.
func (d *Dispatcher) beatDue() (url URL, due bool) {
	why, _ := d.Trouble()
	d.mu.Lock()
	defer d.mu.Unlock()
	if due = why == "" && !d.heartbeat.IsZero() && d.sweep.Duty && time.Since(d.beaten) >= beatEvery; due {
		d.beaten = time.Now()
	}
	return d.heartbeat, due
}

// beat calls the heartbeat URL. If that fails, it asks another agent to call it.
func (d *Dispatcher) beat(ctx context.Context, url URL) {
	const did = "can't reach the heartbeat_url: another agent called it"
	err := url.Call(ctx)
	fails := err != nil && ctx.Err() == nil && d.askOthers(ctx, url.ID(), Text{Title: "heartbeat"}, did) != nil
	if before := d.beatFails.Swap(fails); fails && !before {
		d.agent.Log.Warn("the heartbeat_url can't be called", "error", err)
	}
}

// Call sends a GET request to an http or https URL, and fails on a status of 400 or more. Errors contain no
// secrets.
func (u URL) Call(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.open(), nil)
	if err != nil {
		return errors.New("it is not a URL")
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %s", u, u.causeOf(errors.Unwrap(err))) // the *url.Error quotes the URL
	}
	res.Body.Close()
	if res.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s answers %d %s", u, res.StatusCode, http.StatusText(res.StatusCode))
	}
	return nil
}
