package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// waitEvery is how long --wait waits before it asks again.
const waitEvery = time.Second

// wait repeats the check until it is OK or cfg.wait has passed, and prints the last result. If stderr is a terminal, it
// shows the progress there.
func wait(ctx context.Context, agents fetcher, cfg config, p printer, start time.Time) int {
	end := start.Add(cfg.wait)
	progress := progressLine{stderr: p.stderr}
	for {
		began := time.Now()
		done, err := checkOnce(ctx, agents, cfg, began)
		if err == nil {
			left := time.Until(end)
			p.deadline = began.Add(cfg.timeout)
			if done.result.State == report.OK || left <= 0 {
				progress.clear()
				return p.print(done.result)
			}
			progress.show(done.result, left)
			select {
			case <-time.After(min(waitEvery, left)):
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			progress.clear()
			return p.fail("stopped by a signal while it waited")
		}
	}
}

// progressLine is a line on stderr that is updated in place. It appears only on a terminal.
type progressLine struct {
	stderr io.Writer
	shown  bool
}

func (l *progressLine) show(r report.Result, left time.Duration) {
	columns, _, isTerminal := sizeOf(l.stderr)
	if !isTerminal {
		return
	}
	l.shown = true
	lead := fmt.Sprintf("waiting, %s left: ", awa.Ago(left))
	fmt.Fprintf(l.stderr, "\r%s%s", report.Cut(lead+r.Headline(), columns-1), clearLine)
}

// clear erases the line.
func (l *progressLine) clear() {
	if l.shown {
		fmt.Fprint(l.stderr, "\r"+clearLine)
	}
}
