package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// idle measures the cost of three idle voters.
func idle(ctx context.Context, b *bench) (err error) {
	var all []*agentProcess
	defer func() {
		for _, a := range all {
			err = errors.Join(err, a.stop())
		}
	}()
	for i := range 3 {
		join := "--first"
		if i > 0 {
			join = "--join=" + all[0].addr
		}
		a, err := startAgent(ctx, b, fmt.Sprintf("n%d", i+1), nil, join)
		if err != nil {
			return err
		}
		all = append(all, a)
	}
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	var s awa.ClusterStatus
	err = waitUntil(ctx, 90*time.Second, "three voters", func() bool {
		s, err = client.ClusterStatus(ctx, all[0].addr, true)
		return err == nil && len(s.Voters) == 3
	})
	if err != nil {
		return err
	}
	client.CloseIdle()
	cpu, err := cpuOf(ctx, all, b.idle)
	if err != nil {
		return err
	}
	for i, a := range all {
		rss, err := rss(a.pid())
		if err != nil {
			return err
		}
		role := "voter"
		if s.Leader == fmt.Sprintf("n%d", i+1) {
			role = "leader"
		}
		b.atMost(role+", resident memory", rss, 25, "%.1f MB")
		b.atMost(role+", share of one core", cpu[i], 1, "%.2f %%")
	}
	b.note("(over %v)", b.idle)
	return nil
}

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
