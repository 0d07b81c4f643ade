package main

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"
)

// useColor reports whether to use colors, with when as the value of --color (no-color.org, bixense.com/clicolors).
func useColor(when string, isTerminal bool) bool {
	force := os.Getenv("CLICOLOR_FORCE")
	switch {
	case when != "auto":
		return when == "always"
	case os.Getenv("NO_COLOR") != "":
		return false
	case force != "" && force != "0":
		return true
	}
	return isTerminal && os.Getenv("TERM") != "dumb"
}

// sizeOf returns the size of a terminal, in characters.
func sizeOf(w io.Writer) (columns, lines int, isTerminal bool) {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return 0, 0, false
	}
	columns, lines, err := term.GetSize(int(f.Fd()))
	if err != nil || columns < 1 || lines < 1 { // a serial line, say, does not know its size
		return 80, 24, true
	}
	return columns, lines, true
}

// Terminal control sequences (ECMA-48; sequences with a question mark are DEC private modes).
const (
	alternateScreen = "\x1b[?1049h" // preserves the previous contents
	primaryScreen   = "\x1b[?1049l"
	hideCursor      = "\x1b[?25l"
	showCursor      = "\x1b[?25h"
	cutLines        = "\x1b[?7l" // instead of wrapping them
	wrapLines       = "\x1b[?7h"
	home            = "\x1b[H"
	clearLine       = "\x1b[K" // to the end of the line
	clearBelow      = "\x1b[J"
)

// screen is a terminal that is redrawn in full for each frame.
type screen struct {
	out     *os.File
	restore func()
	quit    chan struct{}  // closed when the user types q or Ctrl-C
	resized chan os.Signal // signals a change of the window size
}

// openScreen takes over the terminal until close. If in is not a terminal, only a signal ends the watch.
func openScreen(in io.Reader, out *os.File) (*screen, error) {
	s := &screen{out: out, restore: func() {}, quit: make(chan struct{}), resized: make(chan os.Signal, 1)}
	if keyboard, ok := in.(*os.File); ok && term.IsTerminal(int(keyboard.Fd())) {
		before, err := term.MakeRaw(int(keyboard.Fd()))
		if err != nil {
			return nil, fmt.Errorf("take over the terminal: %w", err)
		}
		s.restore = func() { term.Restore(int(keyboard.Fd()), before) }
		go s.read(keyboard) // a terminal read can't be canceled, so this may run until exit
	}
	signal.Notify(s.resized, syscall.SIGWINCH)
	_, err := s.out.WriteString(alternateScreen + hideCursor + cutLines)
	return s, err
}

// read reads typed keys until one of them means quit.
func (s *screen) read(keyboard io.Reader) {
	const quitKeys = "qQ\x03" // in raw mode, Ctrl-C is a byte
	key := make([]byte, 1)
	for !strings.Contains(quitKeys, string(key)) {
		if _, err := keyboard.Read(key); err != nil {
			return
		}
	}
	close(s.quit)
}

// close restores the terminal.
func (s *screen) close() {
	signal.Stop(s.resized)
	s.out.WriteString(wrapLines + showCursor + primaryScreen)
	s.restore()
}

// draw shows as many lines as fit, starting at the top.
func (s *screen) draw(lines []string) error {
	_, height, _ := sizeOf(s.out)
	lines = lines[:min(len(lines), height)]
	// Each line is cleared first, because one that fills the terminal leaves the cursor on its last character.
	text := home + clearLine + strings.Join(lines, "\r\n"+clearLine)
	if len(lines) < height {
		text += "\r\n" + clearBelow
	}
	_, err := s.out.WriteString(text)
	return err
}
