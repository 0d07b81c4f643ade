package service

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

// pipe is a log's reader that may stop reading, or go away.
type pipe struct {
	text strings.Builder
	gone bool
	hold chan struct{} // if not nil, writes block until this is closed
}

func (p *pipe) Write(line []byte) (int, error) {
	if p.hold != nil {
		<-p.hold
	}
	if p.gone {
		return 0, errors.New("broken pipe")
	}
	return p.text.Write(line)
}

func noteLost(out io.Writer, lost int) error {
	_, err := fmt.Fprintf(out, "%d lost\n", lost)
	return err
}

func TestLogLines_gone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pipe{gone: true}
		l := newLogLines(&p, noteLost)
		for range 3 {
			fmt.Fprint(l, "gone\n")
			synctest.Wait()
		}
		p.gone = false
		fmt.Fprint(l, "back\n")
		synctest.Wait()
		p.gone = true
		fmt.Fprint(l, "gone again\n")
		synctest.Wait()
		p.gone = false
		l.close()
		if got := p.text.String(); got != "3 lost\nback\n1 lost\n" {
			t.Errorf("the log is %q", got)
		}
	})
}
