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
	ctx, cancel := context.WithCancel(context.Background())
	stop := make(chan os.Signal, 1)
	// Installing a signal handler costs about 0.1 ms of a typical 3 ms run. So install only SIGTERM, which monitoring
	// systems send, up front, and the terminal's signals in the background.
	signal.Notify(stop, syscall.SIGTERM)
	go func() {
		signal.Notify(stop, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
		<-stop
		cancel()
	}()
	conf.UnsetEmpty()
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
