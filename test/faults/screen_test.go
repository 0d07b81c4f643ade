//go:build system

package faults

import (
	"io"
	"os"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// startWatch runs `check_awa --watch` against an agent until the test ends. It returns all that the program draws.
func (c *cluster) startWatch(at *agent) *testaid.Log {
	c.t.Helper()
	screen, terminal := c.openTerminal()
	defer terminal.Close()
	cmd := c.monitor.command(program.Path("check_awa"), "--watch", "--color=never", "-k", c.checkKey(), "-H", at.host.addr)
	cmd.Env = append(cmd.Env, "TERM=xterm")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = terminal, terminal, terminal
	testaid.NoError(c.t, cmd.Start())
	drawn := &testaid.Log{}
	var reader sync.WaitGroup
	reader.Go(func() { io.Copy(drawn, screen) }) // fails when the program ends
	c.t.Cleanup(func() {
		cmd.Process.Kill() // fails if it has ended
		cmd.Wait()         // reports the signal
		reader.Wait()
	})
	return drawn
}

// openTerminal returns both ends of a new pseudoterminal. The caller closes the program's end.
func (c *cluster) openTerminal() (screen, terminal *os.File) {
	c.t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	testaid.NoError(c.t, err)
	c.t.Cleanup(func() { screen.Close() })
	fd := int(screen.Fd())
	testaid.NoError(c.t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	testaid.NoError(c.t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 40, Col: 160}))
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	testaid.NoError(c.t, err)
	terminal, err = os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0)
	testaid.NoError(c.t, err)
	return screen, terminal
}
