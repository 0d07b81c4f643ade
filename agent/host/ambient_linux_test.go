package host

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"are-we-alive/test/support/testaid"
)

// envStage makes TestClearAmbient act as the process that has the capability.
const envStage = testaid.EnvChild

// The process keeps CAP_NET_RAW, also across a restart, and a child gets it only through PassNetRaw.
func TestClearAmbient(t *testing.T) {
	if stage := os.Getenv(envStage); stage != "" {
		clearAndReport(t, stage)
		return
	}
	const nobody = 65534
	cmd := exec.Command("/proc/self/exe", "-test.run=^TestClearAmbient$")
	cmd.Dir = "/"
	cmd.Env = []string{envStage + "=start", "PATH=/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Credential:  &syscall.Credential{Uid: nobody, Gid: nobody},
		AmbientCaps: []uintptr{unix.CAP_NET_RAW},
	}
	out, err := cmd.CombinedOutput()
	if cmd.Process == nil {
		testaid.Skip(t, "can't start a process with CAP_NET_RAW (", err, "): run as root")
	}
	want := "start: process true, child false, chosen child true\n" +
		"restart: process true, child false, chosen child true\n"
	if hasCgo() {
		want = "start: the program was built with cgo: build it with CGO_ENABLED=0\n"
	}
	if err != nil || !strings.HasPrefix(string(out), want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, out, want)
	}
}

func clearAndReport(t *testing.T, stage string) {
	ambient, err := ClearAmbient()
	if err != nil {
		fmt.Printf("%s: %v\n", stage, err)
		return
	}
	own, err := os.ReadFile("/proc/self/status")
	testaid.NoError(t, err)
	cmd := exec.Command("cat", "/proc/self/status")
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	PassNetRaw(cmd.SysProcAttr)
	chosen, err := cmd.Output()
	testaid.NoError(t, err)
	child, err := exec.Command("cat", "/proc/self/status").Output()
	testaid.NoError(t, err)
	const hasNetRaw = "CapEff:\t0000000000002000\n"
	fmt.Printf("%s: process %t, child %t, chosen child %t\n", stage, strings.Contains(string(own), hasNetRaw),
		strings.Contains(string(child), hasNetRaw), strings.Contains(string(chosen), hasNetRaw))
	if stage == "start" {
		t.Setenv(envStage, "restart")
		t.Fatal(ambient.Exec("/proc/self/exe", os.Args, os.Environ()))
	}
}

func hasCgo() bool {
	_, _, errno := syscall.AllThreadsSyscall(syscall.SYS_GETPID, 0, 0, 0)
	return errors.Is(errno, syscall.ENOTSUP)
}
