package main

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// maxLogQueue limits the bytes queued for the log's reader. That is thousands of lines, more than an agent logs in
	// hours. Further lines are dropped and counted.
	maxLogQueue = 1 << 20
	// logFlush limits the wait for queued lines at exit. A working reader needs far less.
	logFlush = time.Second
)

// logLines writes lines in order from its own goroutine, so callers never block on a reader that is slow, stuck or
// gone. If a write fails, that line is lost and the next is tried.
type logLines struct {
	out io.Writer
	// note writes a notice about lost lines to out, before the next line. It may be nil.
	note func(out io.Writer, lost int) error

	ended chan struct{}

	mu     sync.Mutex
	more   sync.Cond // signals a new line, or close
	queue  []logLine
	size   int // bytes queued or being written
	lost   int // lines dropped after the newest queued line
	closed bool
}

type logLine struct {
	text []byte // nil for the end of the log
	lost int    // lines that were lost before this one
}

func newLogLines(out io.Writer, note func(out io.Writer, lost int) error) *logLines {
	l := &logLines{out: out, note: note, ended: make(chan struct{})}
	l.more.L = &l.mu
	go l.run()
	return l
}

// Write queues one line. It never fails and never waits.
func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	if l.closed || l.size+len(line) > maxLogQueue {
		l.lost++
	} else {
		l.queue = append(l.queue, logLine{bytes.Clone(line), l.lost})
		l.size += len(line)
		l.lost = 0
	}
	l.mu.Unlock()
	l.more.Signal()
	return len(line), nil
}

// close waits up to logFlush for all lines to be written. Later lines are dropped.
func (l *logLines) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.more.Signal()
	select {
	case <-l.ended:
	case <-time.After(logFlush):
	}
}

// run writes what is queued until the log is closed.
func (l *logLines) run() {
	defer close(l.ended)
	for lost := 0; ; {
		line := l.next()
		lost += line.lost
		if lost > 0 && l.note != nil && l.note(l.out, lost) == nil {
			lost = 0
		}
		if line.text == nil {
			return
		}
		if _, err := l.out.Write(line.text); err != nil {
			lost++
		}
		l.mu.Lock()
		l.size -= len(line.text)
		l.mu.Unlock()
	}
}

// next waits for the next line.
func (l *logLines) next() logLine {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.queue) == 0 {
		if l.closed {
			return logLine{lost: l.lost}
		}
		l.more.Wait()
	}
	line := l.queue[0]
	l.queue = l.queue[1:]
	return line
}
