package commands

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// hereAgent is an agent of init --here, which notify add can reload without systemd.
type hereAgent struct {
	t   *testing.T
	dir string
}

func startHere(t *testing.T, env ...string) hereAgent {
	t.Helper()
	a := hereAgent{t, t.TempDir()}
	rig.WantText(t, a.run("init --here --my-name web1", env...), "exit 0")
	pid, err := strconv.Atoi(regexp.MustCompile(`kill (\d+)`).FindStringSubmatch(a.run("stop"))[1])
	testaid.NoError(t, err)
	t.Cleanup(func() {
		syscall.Kill(pid, syscall.SIGKILL)
		rig.AwaitText(t, func() string { return a.run("stop") }, "isn't running")
	})
	return a
}

// run returns the output of a command in one line, with its exit code.
func (a hereAgent) run(args string, env ...string) string {
	r := program.RunIn(a.t, a.dir, env, "awa-agent", strings.Fields(args)...)
	return fmt.Sprint(strings.Join(strings.Fields(r.Out+r.Errors), " "), " exit ", r.Code)
}

// config returns the configuration's text and mode.
func (a hereAgent) config() string {
	path := filepath.Join(a.dir, "cluster_info.json")
	info, err := os.Stat(path)
	testaid.NoError(a.t, err)
	return rig.FileText(a.t, path) + info.Mode().String()
}

// All commands show what the agent can do with its certificates, whichever the shell has.
func TestNotify_agentSends(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	chat := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	chat.Config.ErrorLog = log.New(io.Discard, "", 0)
	chat.StartTLS()
	defer chat.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	rig.Write(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chat.Certificate().Raw})))
	trusts := "SSL_CERT_FILE=" + ca
	add := "notify add generic+" + chat.URL + "/geheim"
	tests := []string{"notify test", "notify drill web1", "doctor --notify"}
	const lacks = `works from this shell, but not from the agent of web1, which lacks this shell's SSL_CERT_FILE.* exit 1`

	with := startHere(t, trusts)
	rig.WantText(t, with.run(add), "accepted.*Added.*Reloaded.* exit 0")
	for _, command := range tests {
		rig.WantText(t, with.run(command), "accepted.* exit 0")
	}

	other := startHere(t, "SSL_CERT_FILE="+os.DevNull)
	rig.WantText(t, other.run(add, trusts), "has another value of SSL_CERT_FILE.* exit 1")

	without := startHere(t, "SSL_CERT_FILE=")
	before := without.config()
	rig.WantText(t, without.run(add, trusts), lacks, "nothing was changed")
	if after := without.config(); after != before {
		t.Errorf("the file was\n%s\nand is\n%s", before, after)
	}

	byHand := `{"notify": "generic+` + chat.URL + `/geheim",`
	path := filepath.Join(without.dir, "cluster_info.json")
	testaid.NoError(t, os.WriteFile(path, []byte(strings.Replace(rig.FileText(t, path), "{", byHand, 1)), 0))
	for _, command := range tests {
		rig.WantText(t, without.run(command, trusts), "came from this shell, because .* hasn't loaded.* exit 1")
	}
	for _, command := range append([]string{add}, tests...) { // notify add reloads the agent
		rig.WantText(t, without.run(command, trusts), lacks)
	}
}

// A URL gets no alarm during its test, because it would get no recovery message after Ctrl-C.
func TestNotifyAdd_interrupted(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var got testaid.Log
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(&got, "%s %q\n", r.URL.Path, body)
		if r.URL.Path == "/slow" {
			<-r.Context().Done()
		}
	}))
	t.Cleanup(chat.Close) // after the agent has ended
	a := startHere(t)
	rig.WantText(t, a.run("notify add generic+"+chat.URL+"/old"), "exit 0")
	before := a.config()
	rig.WantText(t, a.run("node add dead 127.0.0.99 1"), "exit 0")
	cmd := exec.CommandContext(t.Context(), program.Path("awa-agent"), "notify", "add", "generic+"+chat.URL+"/slow")
	var out testaid.Log
	cmd.Dir = a.dir
	cmd.Env = program.Environment()
	cmd.Stderr = &out
	testaid.NoError(t, cmd.Start())
	testaid.Await(t, time.Minute, func() error { return rig.Mismatch(got.String(), "/slow", "/old .*"+say.Offline("dead")) })
	testaid.NoError(t, cmd.Process.Signal(os.Interrupt))
	cmd.Wait() // the output has the result

	rig.WantText(t, out.String(), "nothing was changed, because the command was interrupted")
	if after := a.config(); after != before || strings.Count(got.String(), "/slow") != 1 {
		t.Errorf("the file was\n%s\nand is\n%s\nThe chat got\n%s", before, after, got.String())
	}
	rig.WantText(t, a.run("notify test"), "exit 0") // it fails if the agent has more channels than the file
}
