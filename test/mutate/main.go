// Mutate changes one operator at a time in the named packages, and reports the changes that no test
// catches. Its arguments are the directories of packages.
//
// gremlins does the work, configured by gremlins.yaml. It skips code that coverage profiles don't
// count: case conditions, and expressions outside functions
// (https://github.com/go-gremlins/gremlins/issues/298). So this program also wraps the go command
// that gremlins calls, and adds that code to the profile.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
)

const (
	gremlins = "github.com/go-gremlins/gremlins/cmd/gremlins@v0.6.0"
	config   = "test/mutate/gremlins.yaml"
	// realGo is the environment variable with the path of the real go command.
	realGo = "MUTATE_GO"
)

func main() {
	run := runGremlins
	if filepath.Base(os.Args[0]) == "go" {
		run = wrapGo
	}
	err := run(os.Args[1:])
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

// runGremlins runs gremlins on each package, and continues if one misses the thresholds.
func runGremlins(packages []string) error {
	golang, err := exec.LookPath("go")
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "awa-mutate-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	install := exec.Command(golang, "install", gremlins)
	install.Env = append(os.Environ(), "GOBIN="+dir)
	install.Stderr = os.Stderr
	if err := install.Run(); err != nil {
		return fmt.Errorf("install %s: %w", gremlins, err)
	}
	if err := os.Symlink(self, filepath.Join(dir, "go")); err != nil {
		return err
	}
	var failed error
	for _, name := range packages {
		fmt.Println("==", name)
		cmd := exec.Command(filepath.Join(dir, "gremlins"), "unleash", "--config", config, name)
		// Disable the test cache: the time limit is derived from how long the tests take.
		cmd.Env = append(os.Environ(), "GOFLAGS=-count=1 -vet=off", realGo+"="+golang, "PATH="+dir+":"+os.Getenv("PATH"))
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		failed = errors.Join(failed, cmd.Run())
	}
	return failed
}

// wrapGo wraps the go command, and completes the coverage profile that it writes.
func wrapGo(args []string) error {
	golang := os.Getenv(realGo)
	i := slices.Index(args, "-coverprofile")
	if i < 0 {
		return syscall.Exec(golang, append([]string{golang}, args...), os.Environ())
	}
	cmd := exec.Command(golang, args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return err
	}
	return complete(args[i+1])
}
