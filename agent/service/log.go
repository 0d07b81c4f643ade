package service

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"
	"time"
)

const (
	// maxLogQueue limits the lines queued for the log's reader. That is more than an agent logs in hours. Further lines
	// are dropped and counted.
	maxLogQueue = 4096
	// logFlush limits the wait for queued lines at exit. A working reader needs far less.
	logFlush = time.Second
)

// logLines writes lines in order from its own goroutine, so callers never block on a reader that is slow, stuck or
// gone. If a write fails, that line is lost and the next is tried.
type logLines struct {
	queue chan logLine
	lost  atomic.Int64 // lines dropped after the newest queued line
	ended chan struct{}
}

type logLine struct {
	text []byte // nil for the end of the log
	lost int64  // lines that were dropped before this one
}

// newLogLines starts writing to out. reportLost writes a notice about lost lines, before the next line. It may be nil.
func newLogLines(out io.Writer, reportLost func(out io.Writer, lost int) error) *logLines {
	l := &logLines{queue: make(chan logLine, maxLogQueue), ended: make(chan struct{})}
	go func() {
		defer close(l.ended)
		lost := 0
		for line := range l.queue {
			lost += int(line.lost)
			if lost > 0 && reportLost != nil {
				if err := reportLost(out, lost); err == nil {
					lost = 0
				}
			}
			if line.text == nil {
				return
			}
			if _, err := out.Write(line.text); err != nil {
				lost++
			}
		}
	}()
	return l
}

// Write queues one line. It never fails and never waits.
func (l *logLines) Write(text []byte) (int, error) {
	line := logLine{bytes.Clone(text), l.lost.Swap(0)}
	select {
	case l.queue <- line:
	default:
		l.lost.Add(line.lost + 1)
	}
	return len(text), nil
}

// close waits up to logFlush for all lines to be written. Later lines are dropped.
func (l *logLines) close() {
	ctx, cancel := context.WithTimeout(context.Background(), logFlush)
	defer cancel()
	select {
	case l.queue <- logLine{lost: l.lost.Swap(0)}:
	case <-ctx.Done():
	}
	select {
	case <-l.ended:
	case <-ctx.Done():
	}
}

// PrintFatal prints the line with which the process ends, as an error if stderr leads to the journal. It blocks for a
// second at most.
func PrintFatal(stderr io.Writer, line string) {
	if isJournal(stderr) {
		line = priorityErr + line
	}
	lines := newLogLines(stderr, nil)
	io.WriteString(lines, line+"\n")
	lines.close()
}
