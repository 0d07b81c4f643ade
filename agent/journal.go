package main

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"syscall"
)

// Line prefixes that set the priority in the journal (sd-daemon(3)).
const (
	priorityErr     = "<3>"
	priorityWarning = "<4>"
	priorityInfo    = "<6>"
	priorityDebug   = "<7>"
)

// isJournal reports whether w is connected to systemd's journal. See JOURNAL_STREAM in systemd.exec(5).
func isJournal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

// journalHandler returns a text handler for the journal. Lines start with a priority and omit the time, which the
// journal adds.
func journalHandler(w io.Writer, level slog.Level) slog.Handler {
	return slog.NewTextHandler(journalLines{w}, &slog.HandlerOptions{
		Level: level,
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		},
	})
}

// journalLines prefixes each line with its priority. Each Write must be one line from a slog.TextHandler, starting with
// the level.
type journalLines struct{ io.Writer }

func (j journalLines) Write(line []byte) (int, error) {
	priority := priorityInfo
	switch {
	case bytes.HasPrefix(line, []byte("level=DEBUG")):
		priority = priorityDebug
	case bytes.HasPrefix(line, []byte("level=WARN")):
		priority = priorityWarning
	case bytes.HasPrefix(line, []byte("level=ERROR")):
		priority = priorityErr
	}
	n, err := j.Writer.Write(append([]byte(priority), line...))
	return max(0, n-len(priority)), err
}
