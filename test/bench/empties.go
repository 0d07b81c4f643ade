package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"time"
)

// empties measures check_awa with a status that has 4 MB of empty nodes.
func empties(ctx context.Context, b *bench) error {
	const (
		size      = 4_000_000
		memoryCap = "--data=2000000000" // protects this machine from a program that takes all it can get
	)
	versions, err := b.versions()
	if err != nil {
		return err
	}
	status := `{"cluster":"` + uidOf(0) + `","agent":"a","nodes":[` + strings.Repeat("{},", size/3) + `{}]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, status)
	}))
	defer server.Close()
	var took, memory pair[float64]
	var states, lines pair[string]
	for i, v := range versions {
		var out strings.Builder
		cmd := exec.CommandContext(ctx, "prlimit", memoryCap, v.check(), "-H", server.Listener.Addr().String(), "-k", "")
		cmd.Stdout = &out
		began := time.Now()
		memory[i], err = runForPeak(cmd)
		if err != nil {
			return err
		}
		took[i] = ms(time.Since(began))
		lines[i], _ = parsePluginLine(out.String())
		states[i] = stateName(cmd.ProcessState.ExitCode())
		if lines[i] == "" {
			states[i] = "crash"
		}
	}
	b.columns()
	b.bothJudged("its state", states, stateName(exitUnknown), states[today] == stateName(exitUnknown))
	b.bothAtMost("its time", took, 1000, "%.0f ms")
	b.bothAtMost("most resident memory", memory, 200, "%.0f MB")
	b.note("today: %.200s", lines[today])
	b.note("(under prlimit %s)", memoryCap)
	return nil
}
