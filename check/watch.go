package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

const (
	// markFor is how long a row is marked after its status changed.
	markFor = 10 * time.Second
	// The newest maxEvents events within recentEvents are shown.
	recentEvents = time.Hour
	maxEvents    = 3
	// maxEventPages limits the calls for events per poll.
	maxEventPages = 20
	// redrawEvery keeps the clock and the displayed ages current between polls.
	redrawEvery = time.Second
)

// watcher implements check_awa --watch: it refreshes the table until the user quits.
type watcher struct {
	agents fetcher
	cfg    config
	screen *screen

	latest  outcome
	nodes   outcome              // the latest outcome that has nodes
	changed map[uint64]time.Time // when each node's status last changed, by id
	tail    eventTail
}

// eventTail is the last events of the agent that answered.
type eventTail struct {
	agent  string // its address
	after  uint64
	events []awa.Event
}

// pollResult is the result of one poll.
type pollResult struct {
	outcome outcome
	tail    eventTail
}

// watch asks every cfg.watch, and shows the table until q, Ctrl-C or the end of ctx. The exit
// code is that of the latest result.
func watch(ctx context.Context, agents fetcher, cfg config, p printer, stdin io.Reader) int {
	if _, _, isTerminal := sizeOf(p.stdout); !isTerminal {
		return p.fail("bad --watch: the output must be a terminal (see check_awa -h)")
	}
	screen, err := openScreen(stdin, p.stdout.(*os.File))
	if err != nil {
		return p.fail(err.Error())
	}
	w := watcher{agents: agents, cfg: cfg, screen: screen, changed: map[uint64]time.Time{}}
	if err := w.run(ctx); err != nil {
		fmt.Fprintf(p.stderr, "check_awa: %v\n", err)
		return report.Unknown.ExitCode()
	}
	if w.latest.asked.IsZero() { // no result has come yet
		return report.Unknown.ExitCode()
	}
	return w.latest.result.State.ExitCode()
}

// run shows the table until the user quits or ctx ends. It fails if it can't write to the terminal.
func (w *watcher) run(ctx context.Context) error {
	defer w.screen.close()
	polled, next, redraw := make(chan func() pollResult, 1), time.After(0), time.Tick(redrawEvery)
	for {
		if err := w.screen.draw(w.frame(time.Now())); err != nil {
			return err
		}
		select {
		case <-next:
			tail := w.tail
			background(polled, func() pollResult { return w.poll(ctx, tail) })
		case result := <-polled:
			if ctx.Err() == nil {
				w.apply(result(), time.Now())
				next = time.After(time.Until(w.latest.asked.Add(w.cfg.watch)))
			}
		case key := <-w.screen.keys:
			if key == 'q' || key == 'Q' || key == ctrlC {
				return nil
			}
		case <-w.screen.resized:
		case <-redraw:
		case <-ctx.Done():
			return nil
		}
	}
}

// ctrlC is the byte that Ctrl-C sends in raw mode.
const ctrlC = 3

// poll asks the agents once, for the status and for the events after tail.
func (w *watcher) poll(ctx context.Context, tail eventTail) pollResult {
	o := checkOnce(ctx, w.agents, w.cfg, time.Now())
	if o.agent != "" {
		tail = w.follow(ctx, tail, o.agent)
	}
	return pollResult{o, tail}
}

// follow returns tail updated with the agent's new events. It ignores errors, because old agents, such as release
// d12ac39, don't serve events.
func (w *watcher) follow(ctx context.Context, tail eventTail, agent string) eventTail {
	if tail.agent != agent {
		tail = eventTail{agent: agent}
	}
	ctx, cancel := context.WithTimeout(ctx, w.cfg.timeout)
	defer cancel()
	last := slices.Clone(tail.events)
	for range maxEventPages {
		set, err := w.agents.Events(ctx, agent, awa.EventQuery{After: tail.after, Since: time.Now().Add(-recentEvents)})
		if err != nil || set.Through <= tail.after {
			break
		}
		tail.after = set.Through
		last = append(last, set.Events...)
		last = last[max(0, len(last)-maxEvents):]
	}
	slices.SortStableFunc(last, func(a, b awa.Event) int { return a.At.Compare(b.At) })
	tail.events = last
	return tail
}

// apply stores u and records which nodes changed status.
func (w *watcher) apply(u pollResult, now time.Time) {
	w.latest, w.tail = u.outcome, u.tail
	if u.outcome.result.Counts.All() == 0 {
		return
	}
	before := statuses(w.nodes.result)
	for id, status := range statuses(u.outcome.result) {
		if len(before) > 0 && status != before[id] {
			w.changed[id] = now
		}
	}
	w.nodes = u.outcome
}

// statuses returns the status of each node, by id.
func statuses(r report.Result) map[uint64]string {
	all := map[uint64]string{}
	for _, row := range r.Rows(report.DefaultOrder(), false) {
		all[row.NodeStatus.Node.ID] = row.Status
	}
	return all
}

// frame returns the lines to show: the result, the last events, and a footer with the time and the keys.
func (w *watcher) frame(now time.Time) []string {
	columns, lines, _ := sizeOf(w.screen.out)
	o := w.cfg.options
	o.Color, o.Width, o.Changed = w.cfg.color.on(true), columns, map[uint64]bool{}
	var top, middle, bottom []string
	add := func(part *[]string, line string) { *part = append(*part, report.Cut(line, columns)) }
	switch r := w.latest.result; {
	case w.latest.asked.IsZero():
		add(&top, "check_awa asks "+strings.Join(w.cfg.agents, ", "))
	case r.Counts.All() == 0:
		if add(&top, r.Headline()); o.Color {
			top[0] = report.Paint(r.State, top[0])
		}
		if w.nodes.result.Counts.All() > 0 {
			add(&top, "the last answer:")
		}
	}
	for _, e := range w.tail.events {
		add(&bottom, e.At.Local().Format(time.TimeOnly)+" "+report.EventText(e))
	}
	add(&bottom, fmt.Sprintf("%s, every %v, q quits", now.Format(time.TimeOnly), w.cfg.watch))
	o.Lines = max(1, lines-len(top)-len(bottom))
	for id, at := range w.changed {
		if now.Sub(at) < markFor {
			o.Changed[id] = true
		} else {
			delete(w.changed, id)
		}
	}
	if w.nodes.result.Counts.All() > 0 {
		var b bytes.Buffer
		r := w.nodes.result
		r.Took = now.Sub(w.nodes.asked).Round(time.Second)
		if err := w.cfg.format.Write(&b, r, o); err == nil {
			middle = strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		}
	}
	return slices.Concat(top, middle[:min(len(middle), o.Lines)], bottom)
}
