// Package term has what the commands of awa-agent share to talk to a person: their streams, prompts, tables, and output
// that is safe for a terminal. It knows nothing of agents.
package term

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"are-we-alive/pkg/words"
)

// Streams are where a command reads and writes.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// IsTerminal reports whether a reader or a writer is a terminal.
func IsTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Width returns the columns of a terminal, or 0 if w is none.
func Width(w io.Writer) int {
	file, ok := w.(*os.File)
	if !ok || !IsTerminal(file) {
		return 0
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil || width < 1 { // as on a serial line
		return words.PageWidth
	}
	return width
}

// AskForYes asks a question, and returns an error unless the answer is yes.
func AskForYes(std Streams, question string) error {
	fmt.Fprint(std.Err, question+" [y/N] ")
	answer, _ := bufio.NewReader(std.In).ReadString('\n') // a read error counts as "no"
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return errors.New("nothing was changed")
	}
	return nil
}

// ReadSecret prompts without echo if stdin is a terminal. Otherwise it reads a limited amount.
func ReadSecret(ctx context.Context, std Streams, prompt string, limit int64) (string, error) {
	in, ok := std.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		b, err := io.ReadAll(io.LimitReader(std.In, limit))
		return string(b), err
	}
	before, err := term.GetState(int(in.Fd()))
	if err != nil {
		return "", err
	}
	// A signal ends the process during the read, so turn echo back on first.
	defer context.AfterFunc(ctx, func() { term.Restore(int(in.Fd()), before) })()
	fmt.Fprint(std.Err, prompt, ": ")
	b, err := term.ReadPassword(int(in.Fd()))
	fmt.Fprintln(std.Err)
	return string(b), err
}
