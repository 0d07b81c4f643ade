//go:build system

package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"are-we-alive/agent/daemon"
)

// roleClock makes this program run as an agent whose clock is ahead by the given duration. Network
// namespaces share the machine's clock.
const roleClock = "clock"

// runAhead runs that agent until it is stopped. The arguments are its name, host, data directory
// and key file.
func runAhead(ahead string, args []string) int {
	by, err := time.ParseDuration(ahead)
	if err == nil && len(args) != 4 {
		err = fmt.Errorf("%d arguments, not 4", len(args))
	}
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
		defer stop()
		var d *daemon.Daemon
		d, err = daemon.Open(daemon.Config{
			Name: args[0], Host: args[1], DataDir: args[2], KeyFile: args[3],
			Clock: func() time.Time { return time.Now().Add(by) },
			Log:   slog.New(slog.NewJSONHandler(os.Stderr, nil)),
		})
		if err == nil {
			err = errors.Join(d.Run(ctx), d.Close())
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
