// Package program runs the real binaries, as users do. It builds them, starts and stops agent
// processes, runs check_awa and awa-agent commands to completion, and reads their resource usage
// from /proc.
package program

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// EnvBin is the environment variable that names the directory of the programs under test. If it is
// set, Main builds nothing, so the same tests can run against another build.
const EnvBin = "AWA_TEST_BIN"

// Main builds both programs as they are shipped, runs the tests, and returns the exit code for
// os.Exit. It builds without the race detector, which would slow down hundreds of processes.
// Package awatest covers whole agents with the race detector.
func Main(m *testing.M) int {
	if os.Getenv(EnvBin) != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "awa-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	err = errors.Join(
		build(filepath.Join(dir, "awa-agent"), "are-we-alive/agent"),
		build(filepath.Join(dir, "check_awa"), "are-we-alive/check"),
		os.Setenv(EnvBin, dir),
	)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func build(out, pkg string) error {
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags", "-s -w", "-o", out, pkg)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("build %s: %w", pkg, err)
	}
	return nil
}

// Path returns the path of a program under test.
func Path(name string) string { return filepath.Join(os.Getenv(EnvBin), name) }

// Result is how a program ended.
type Result struct {
	Code        int
	Out, Errors string
	Took        time.Duration
}

// Run runs a program under test to completion, in an empty directory and without input. The test
// fails after a minute, or later on a busy machine.
func Run(t testing.TB, name string, args ...string) Result {
	t.Helper()
	return RunIn(t, t.TempDir(), nil, name, args...)
}

// RunIn runs a program in a directory, with extra environment variables.
func RunIn(t testing.TB, dir string, env []string, name string, args ...string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testaid.Stretch(time.Minute))
	defer cancel()
	cmd := exec.CommandContext(ctx, Path(name), args...)
	cmd.Dir, cmd.Env = dir, Environment(env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	began := time.Now()
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return Result{cmd.ProcessState.ExitCode(), out.String(), errs.String(), time.Since(began)}
}

// Environment returns the environment for a program under test. It is the test's own, except for
// the variables that awa-agent reads and the race detector's options, which matter if AWA_TEST_BIN
// has race builds.
func Environment(more ...string) []string {
	var env []string
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "AWA_") {
			env = append(env, v)
		}
	}
	return append(append(env, "GORACE=halt_on_error=1 atexit_sleep_ms=0"), more...)
}
