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
	color  bool

	latest  outcome
	nodes   outcome // the latest outcome that has nodes
	status  map[uint64]string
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
	outcome  outcome
	tail     eventTail
	panicked any
}

// watch asks every cfg.watch, and shows the table until q, Ctrl-C or the end of ctx. The exit
// code is that of the latest result.
func watch(ctx context.Context, agents fetcher, cfg config, p printer, stdin io.Reader) int {
	_, _, isTerminal := sizeOf(p.stdout)
	if !isTerminal {
		return p.fail("bad --watch: the output must be a terminal (see check_awa -h)")
	}
	screen, err := openScreen(stdin, p.stdout.(*os.File))
	if err != nil {
		return p.fail(err.Error())
	}
	w := watcher{agents: agents, cfg: cfg, screen: screen, color: cfg.color.on(true), changed: map[uint64]time.Time{}}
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
	ctx, cancel := context.WithCancel(ctx)
	updates := make(chan pollResult)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.poll(ctx, updates)
	}()
	defer func() {
		cancel()
		<-ended
	}()
	redraw := time.NewTicker(redrawEvery)
	defer redraw.Stop()
	for {
		if err := w.screen.draw(w.frame(time.Now())); err != nil {
			return err
		}
		select {
		case u := <-updates:
			if u.panicked != nil {
				panic(u.panicked)
			}
			w.apply(u, time.Now())
		case key := <-w.screen.keys:
			if key == 'q' || key == 'Q' || key == ctrlC {
				return nil
			}
		case <-w.screen.resized:
		case <-redraw.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// ctrlC is the byte that Ctrl-C sends in raw mode.
const ctrlC = 3

// poll asks the agents every cfg.watch until ctx ends.
func (w *watcher) poll(ctx context.Context, to chan<- pollResult) {
	defer func() {
		if v := recover(); v != nil { // let run restore the terminal before it panics
			select {
			case to <- pollResult{panicked: v}:
			case <-ctx.Done():
			}
		}
	}()
	var tail eventTail
	for {
		began := time.Now()
		o, err := checkOnce(ctx, w.agents, w.cfg, began)
		if err != nil {
			return
		}
		if o.agent != "" {
			tail = w.follow(ctx, tail, o.agent)
		}
		select {
		case to <- pollResult{outcome: o, tail: tail}:
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(time.Until(began.Add(w.cfg.watch))):
		case <-ctx.Done():
			return
		}
	}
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
	w.nodes = u.outcome
	status := map[uint64]string{}
	for _, row := range u.outcome.result.Rows(report.DefaultOrder(), false) {
		id := row.NodeStatus.Node.ID
		status[id] = row.Status
		if before, known := w.status[id]; w.status != nil && (!known || before != row.Status) {
			w.changed[id] = now
		}
	}
	w.status = status
}

// frame returns the lines to show: the result, the last events, and a footer with the time and the keys.
func (w *watcher) frame(now time.Time) []string {
	columns, lines := w.screen.size()
	var top, middle, bottom []string
	switch asked := !w.latest.asked.IsZero(); {
	case !asked:
		top = []string{"check_awa asks " + strings.Join(w.cfg.agents, ", ")}
	case w.latest.result.Counts.All() == 0:
		top = []string{w.latest.result.Headline()}
		if w.nodes.result.Counts.All() > 0 {
			top = append(top, "the last answer:")
		}
	}
	for _, e := range w.tail.events {
		bottom = append(bottom, e.At.Local().Format(time.TimeOnly)+" "+report.EventText(e))
	}
	bottom = append(bottom, fmt.Sprintf("%s, every %v, q quits", now.Format(time.TimeOnly), w.cfg.watch))
	for _, part := range [][]string{top, bottom} {
		for i := range part {
			part[i] = report.Cut(part[i], columns)
		}
	}
	if len(top) > 0 && w.color && !w.latest.asked.IsZero() {
		top[0] = report.Paint(w.latest.result.State, top[0])
	}
	o := w.cfg.options
	o.Color, o.Width, o.Changed = w.color, columns, map[uint64]bool{}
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
