package service

import (
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
)

// priorityErr is the line prefix for an error in the journal (sd-daemon(3)).
const priorityErr = "<3>"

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

// journalLines replaces the time of each line, which the journal adds, with its priority. Each Write must be one line
// from a slog.TextHandler.
type journalLines struct{ io.Writer }

func (j journalLines) Write(line []byte) (int, error) {
	_, rest, _ := strings.Cut(string(line), "level=")
	level, _, _ := strings.Cut(rest, " ")
	priority := map[string]string{"ERROR": priorityErr, "WARN": "<4>", "INFO": "<6>", "DEBUG": "<7>"}[level]
	_, err := io.WriteString(j.Writer, priority+"level="+rest)
	return len(line), err
}
