// Command check_awa asks an agent which servers of its cluster are alive. It reports the answer as a Nagios or Icinga
// plugin, or as a table, Influx line protocol or JSON.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"are-we-alive/pkg/conf"
)

func main() {
	// Ignore SIGPIPE, so that a closed stdout makes Write fail instead of killing the process.
	signal.Ignore(syscall.SIGPIPE)
	ctx, _ := signal.NotifyContext(context.Background(),
		syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	conf.UnsetEmpty()
	os.Exit(check(ctx, connect, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
