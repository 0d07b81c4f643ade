package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// fping measures a run of fping -i0 that pings the first n addresses. It fails unless all of them answer.
func fping(ctx context.Context, n int) (cost, error) {
	path, err := exec.LookPath("fping")
	if err != nil {
		return cost{}, fmt.Errorf("%w: run test/install-debian.sh fping first", err)
	}
	var list strings.Builder
	for i := range n {
		fmt.Fprintln(&list, address(i))
	}
	cmd := exec.CommandContext(ctx, path, "-i0", "-q")
	cmd.Stdin = strings.NewReader(list.String())
	began := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return cost{}, fmt.Errorf("fping: %w: %.300s", err, out)
	}
	return costOf(cmd, began), nil
}
