package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"
)

// defaultDowntime is the default of --downtime. It outlasts one missed check, and gives services time to start.
const defaultDowntime = 3 * time.Minute

// downtimeLead is the time that Nagios gets to start a downtime before it gets the check's result.
const downtimeLead = time.Second

// downtime says how to schedule a host's downtime in Nagios. Each check during planned work schedules a short one, so
// nothing has to end it, and the administrator's own downtimes are never touched.
type downtime struct {
	commandFile string // a named pipe, or "" for no downtime
	length      time.Duration
}

// mute has the monitoring system hold back the notifications about a host and its services, or returns why it can't.
func (h host) mute(ctx context.Context) error {
	switch {
	case h.isMuted:
		return nil
	case h.downtime.commandFile == "":
		return errors.New("the work is planned")
	}
	if err := h.downtime.schedule(h.name, time.Now()); err != nil {
		return fmt.Errorf("no downtime can be scheduled: %w", err)
	}
	select {
	case <-time.After(downtimeLead):
	case <-ctx.Done():
	}
	return nil
}

func (d downtime) schedule(host string, now time.Time) error {
	if strings.ContainsAny(host, ";\r\n") {
		return errors.New("the host name has a semicolon or a line break")
	}
	pipe, err := os.OpenFile(d.commandFile, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENXIO): // nobody reads it
		return errors.New("set check_external_commands=1 in nagios.cfg")
	case err != nil:
		return err
	}
	defer pipe.Close()
	if info, err := pipe.Stat(); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return fmt.Errorf("%s is not a named pipe", d.commandFile)
	}
	pipe.SetWriteDeadline(now.Add(downtimeLead)) // where that isn't supported, a write doesn't block
	_, err = fmt.Fprintf(pipe, "[%d] SCHEDULE_HOST_DOWNTIME;%s;%[1]d;%[3]d;1;0;0;are-we-alive;Reboot or maintenance\n",
		now.Unix(), host, now.Add(d.length).Unix())
	return err
}
