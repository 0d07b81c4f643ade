package cli

import (
	"fmt"
	"io"
	"time"
)

// progressInterval is how often a progressLine is redrawn. Work that takes less time shows none.
const progressInterval = 500 * time.Millisecond

// progressLine counts changes on one line of a terminal.
type progressLine struct {
	out     io.Writer
	total   int
	shownAt time.Time // or the start of the work
	width   int       // of the text that is shown
}

// update redraws the line if that is due.
func (p *progressLine) update(done int) {
	if time.Since(p.shownAt) < progressInterval {
		return
	}
	text := fmt.Sprintf("%d of %d changes made (%d%%)", done, p.total, 100*done/p.total)
	fmt.Fprint(p.out, "\r", text)
	p.shownAt = time.Now()
	p.width = len(text)
}

// clear erases the line.
func (p *progressLine) clear() {
	if p.width > 0 {
		fmt.Fprintf(p.out, "\r%*s\r", p.width, "")
	}
}
