package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// fping measures a run of fping that pings the first n addresses. It fails unless all of them answer.
func fping(ctx context.Context, n int, flags ...string) (cost, error) {
	path, err := exec.LookPath("fping")
	if err != nil {
		return cost{}, fmt.Errorf("%w: run test/install-debian.sh fping first", err)
	}
	var list strings.Builder
	for i := range n {
		fmt.Fprintln(&list, address(i))
	}
	cmd := exec.CommandContext(ctx, path, append(flags, "-q")...)
	cmd.Stdin = strings.NewReader(list.String())
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return cost{}, fmt.Errorf("fping: %w: %.300s", err, out)
	}
	return cost{took: time.Since(began), cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}, nil
}
