package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"are-we-alive/pkg/api"
)

// localChecks compares an idle agent with ten checks to one without, for a minute. The plugins' own time is excluded.
func localChecks(ctx context.Context, b *bench) (err error) {
	var ten []string
	for i := range 10 {
		ten = append(ten, fmt.Sprintf(`"disk%d": "/usr/lib/nagios/plugins/check_disk -w 0%% -c 0%% -p /"`, i))
	}
	var all []*agentProcess
	for i, checks := range []string{"", strings.Join(ten, ",")} {
		a, failed := startAgent(ctx, b, fmt.Sprint("checks", i), nil, "--first", "--checks", "{"+checks+"}")
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, a.stop()) }()
		all = append(all, a)
	}
	cpu, err := cpuOf(ctx, all, time.Minute)
	if err != nil {
		return err
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	for i, a := range all {
		memory, err := rss(a.pid())
		took := make([]time.Duration, 500)
		for n := 0; n < len(took) && err == nil; n++ {
			began := time.Now()
			_, err = client.Ping(ctx, a.addr, false)
			took[n] = time.Since(began)
		}
		if err != nil {
			return err
		}
		b.figure(fmt.Sprint(10*i, " checks: one core, memory, a ping"),
			fmt.Sprintf("%.2f %%, %.1f MB, %.3f ms", cpu[i], memory, ms(median(took))))
	}
	return nil
}
