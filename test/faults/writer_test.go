//go:build system

package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/trust"
)

// envWriter tells this program to be a writer: it edits the list at one agent,
// one edit after the other, each under a key of its own, until it is told to end.
const envWriter = "AWA_TEST_WRITER"

// runWriter is that program: the address of its agent and the key file are the
// arguments. It prints a line for each edit whose outcome it knows: acked or
// refused, and the key; and before that, sent and the key.
func runWriter(name string, args []string) int {
	keys, err := trust.ReadFile(args[1], false)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	ring, err := trust.NewClient(keys, awa.RoleMember)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	client := api.NewClient(api.ClientConfig{Secure: ring.Secure})
	defer client.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for n := 0; ctx.Err() == nil; n++ {
		key := fmt.Sprintf("%s-%d", name, n)
		edit := awa.Edit{Action: awa.Create, Data: fmt.Appendf(nil, `{"name":%q,"host":"127.0.0.1","port":1}`, key), Key: key}
		say("sent", key)
		what, id := insist(ctx, client, args[0], edit)
		say(what, key)
		if what == "acked" { // the list must stay short, since all of it is pinged
			if n%keepEach == 0 {
				linger(0, 2*time.Second)
			}
			edit = awa.Edit{Action: awa.Delete, Data: fmt.Appendf(nil, `{"id":%d}`, id), Key: key + "-gone"}
			say("sent", edit.Key)
			what, _ = insist(ctx, client, args[0], edit)
			say(what, edit.Key)
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
	return 0
}

// keepEach is how many nodes there are to each that stays for a while, so that there are answers about it.
const keepEach = 20

func say(what, key string) { fmt.Println(what, key, time.Now().UnixNano()) }

// insist repeats an edit under its key until its outcome is known, or ctx ends.
// id is that of the node.
func insist(ctx context.Context, client *api.Client, addr string, e awa.Edit) (what string, id uint64) {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, 12*time.Second)
		_, node, err := client.Edit(attempt, addr, e, 0)
		cancel()
		switch {
		case err == nil:
			return "acked", node.ID
		case errors.Is(err, awa.ErrNameTaken), errors.Is(err, awa.ErrUnknownNode):
			return "refused", 0
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
	return "unknown", 0
}

// writer is a running one.
type writer struct {
	cmd  *exec.Cmd
	out  *os.File
	done chan error
	// listed is when its nodes were on the list, by the keys of the edits that made them.
	listed map[string]span
}

// startWriter starts a writer on an agent's host.
func startWriter(t *testing.T, a *agent) *writer {
	t.Helper()
	self, err := os.Executable()
	testaid.NoError(t, err)
	out, err := os.CreateTemp(t.TempDir(), "writer")
	testaid.NoError(t, err)
	cmd := a.host.command(self, a.host.addr+":"+port, a.key)
	cmd.Env = append(cmd.Env, envWriter+"="+a.name)
	cmd.Stdout, cmd.Stderr = out, os.Stderr
	testaid.NoError(t, cmd.Start())
	w := &writer{cmd: cmd, out: out, done: make(chan error, 1), listed: map[string]span{}}
	go func() { w.done <- cmd.Wait() }()
	t.Cleanup(func() { cmd.Process.Kill() })
	return w
}

// end stops the writer and returns the keys of its edits by what it said of each.
func (w *writer) end(t *testing.T) map[string][]string {
	t.Helper()
	w.cmd.Process.Signal(syscall.SIGTERM) // fails when it has ended
	select {
	case err := <-w.done:
		if err != nil {
			t.Errorf("a writer ended with %v", err)
		}
	case <-time.After(waitMost):
		t.Errorf("a writer does not end")
	}
	if _, err := w.out.Seek(0, 0); err != nil {
		t.Fatal(err)
	}
	said := map[string][]string{}
	lines := bufio.NewScanner(w.out)
	for lines.Scan() {
		var what, key string
		var nanos int64
		if _, err := fmt.Sscan(lines.Text(), &what, &key, &nanos); err != nil {
			t.Fatalf("a writer said %q: %v", lines.Text(), err)
		}
		said[what] = append(said[what], key)
		of, gone := strings.CutSuffix(key, "-gone")
		switch at := time.Unix(0, nanos); {
		case what == "acked" && !gone:
			w.listed[key] = span{from: at}
		case what == "sent" && gone:
			w.listed[of] = span{w.listed[of].from, at}
		}
	}
	return said
}
