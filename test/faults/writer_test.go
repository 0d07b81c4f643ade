//go:build system

package faults

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// roleWriter makes this program run as a writer, which edits the list at one agent until SIGTERM. The
// value is the prefix of the writer's idempotency keys.
const roleWriter = "writer"

// sentEdit is a writer's record of one edit, with all its attempts.
type sentEdit struct {
	Key            string
	Outcome        outcome
	Change         uint64 // the number of the change, if it was acknowledged
	Sent, Answered time.Time

	agent *agent // the agent that it was sent to
}

// outcome is what a writer knows about an edit when it moves on.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	// refused means that no attempt can have reached the voters' logs.
	refused outcome = "refused"
	// rejected means that the voters decided against the edit. An earlier copy can still succeed.
	rejected outcome = "rejected"
	// unanswered means that the writer gave up, or was stopped.
	unanswered outcome = "unanswered"
)

// span returns the time from the first attempt to the last answer.
func (e sentEdit) span() span { return span{e.Sent, e.Answered} }

// String describes the edit for a failure.
func (e sentEdit) String() string {
	return fmt.Sprintf("%s (change %d, sent at %s, %s by %s at %s)", e.Key, e.Change, e.Sent.Format(clockFormat),
		e.Outcome, e.agent.name, e.Answered.Format(clockFormat))
}

// runWriter is the writer's program. It prints a sentEdit in JSON for each edit. The arguments are the agent's
// address, the key file, and optionally a node in JSON. It relabels that node, or else adds and removes nodes.
func runWriter(prefix string, args []string) int {
	client, err := newClient(args[1], nil)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer client.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	e := editor{client: client, addr: args[0]}
	step := e.addAndRemove
	if len(args) > 2 {
		if err := json.Unmarshal([]byte(args[2]), &e.target); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		step = e.relabel
		var hasty sync.WaitGroup
		defer hasty.Wait()
		hasty.Go(func() { e.relabelHastily(ctx, prefix+"-hasty") })
	}
	for n := 0; ctx.Err() == nil; n++ {
		step(ctx, fmt.Sprintf("%s-%d", prefix, n), n)
	}
	return 0
}

const (
	// One node in keepEach stays on the list for a while, so that there are answers about it.
	keepEach = 20
	// One edit in insistEach is repeated after a refusal. The others are abandoned.
	insistEach = 4
	// attemptMost is longer than an agent waits for a leader before it refuses an edit.
	attemptMost = 12 * time.Second
	// removalSuffix turns the key that added a node into the key that removes it.
	removalSuffix = "-gone"
)

// newClient returns a client with the cluster key. It connects from a host, or from this process if from is nil.
func newClient(keyFile string, from *host) (*api.Client, error) {
	keys, err := trust.ReadFile(keyFile, false)
	if err != nil {
		return nil, err
	}
	ring, err := trust.NewClient(keys, awa.RoleMember)
	if err != nil {
		return nil, err
	}
	config := api.ClientConfig{Secure: ring.Secure}
	if from != nil {
		config.Dial = from.dial
	}
	return api.NewClient(config), nil
}

// editor sends edits to one agent.
type editor struct {
	client *api.Client
	addr   string
	target awa.Node // the node to relabel
}

// addAndRemove adds the writer's nth node, and removes it again: the list must stay short, because all of it is pinged.
func (e editor) addAndRemove(ctx context.Context, key string, n int) {
	data := fmt.Appendf(nil, `{"name":%q,"host":"127.0.0.1","port":1}`, key)
	added := e.send(ctx, awa.Edit{Action: awa.Create, Data: data, Key: key}, n%insistEach != 0)
	if added.ID != 0 {
		if n%keepEach == 0 {
			sleepBetween(0, 2*time.Second)
		}
		data = fmt.Appendf(nil, `{"id":%d}`, added.ID)
		e.send(ctx, awa.Edit{Action: awa.Delete, Data: data, Key: key + removalSuffix}, false)
	}
	sleep(ctx, 100*time.Millisecond)
}

// relabel sets the writer's nth label on the target.
func (e editor) relabel(ctx context.Context, key string, n int) {
	e.send(ctx, e.labelEdit(key), n%insistEach != 0)
	sleep(ctx, 200*time.Millisecond)
}

// relabelHastily sends an edit every second without waiting for earlier ones, until ctx ends. A writer that waits
// spends most outages on one edit with an unknown outcome, and so is rarely refused.
func (e editor) relabelHastily(ctx context.Context, prefix string) {
	var pending sync.WaitGroup
	defer pending.Wait()
	for n := 0; ctx.Err() == nil; n++ {
		pending.Go(func() {
			patience, cancel := context.WithTimeout(ctx, attemptMost)
			defer cancel()
			e.send(patience, e.labelEdit(fmt.Sprintf("%s-%d", prefix, n)), true)
		})
		sleep(ctx, time.Second)
	}
}

// labelEdit returns an edit that sets the target's label to the edit's key.
func (e editor) labelEdit(key string) awa.Edit {
	data := fmt.Appendf(nil, `{"id":%d,"name":%q,"host":%q,"port":%q,"labels":{"edit":%q}}`,
		e.target.ID, e.target.Name, e.target.Host, e.target.Port, key)
	return awa.Edit{Action: awa.Update, Data: data, Key: key}
}

// send repeats an edit under its key until its outcome is known or ctx ends, and prints the record. If abandon is set,
// it accepts a refusal, unless an earlier attempt may have succeeded. It returns the node of an acknowledged edit.
func (e editor) send(ctx context.Context, edit awa.Edit, abandon bool) awa.Node {
	record := sentEdit{Key: edit.Key, Outcome: unanswered, Sent: time.Now()}
	defer func() {
		record.Answered = time.Now()
		json.NewEncoder(os.Stdout).Encode(record)
	}()
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, attemptMost)
		change, node, err := e.client.Edit(attempt, e.addr, edit, 0)
		cancel()
		switch {
		case err == nil:
			record.Outcome = acknowledged
			record.Change = change
			return node
		case errors.Is(err, awa.ErrNameTaken), errors.Is(err, awa.ErrUnknownNode):
			record.Outcome = rejected
			return awa.Node{}
		case isRefusal(err) && abandon:
			record.Outcome = refused
			return awa.Node{}
		case !neverSent(err):
			abandon = false
		}
		sleep(ctx, 200*time.Millisecond)
	}
	return awa.Node{}
}

// isRefusal reports whether an agent answered that it has not made the edit.
func isRefusal(err error) bool {
	codes := []error{awa.ErrNoMajority, awa.ErrNotJoined, awa.ErrStarting, awa.ErrStopping}
	return slices.ContainsFunc(codes, func(code error) bool { return errors.Is(err, code) })
}

// neverSent reports whether an attempt failed before it had a connection.
func neverSent(err error) bool {
	failure, ok := errors.AsType[*awa.PingError](err)
	return ok && failure.Stage == awa.StageConnect
}

// sleep waits for a time, or until ctx ends.
func sleep(ctx context.Context, lasts time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(lasts):
	}
}

// writer is a running writer process.
type writer struct {
	agent *agent
	cmd   *exec.Cmd
	out   *os.File
	done  chan error
}

// startWriter starts a writer on an agent's host that adds and removes nodes.
func startWriter(t *testing.T, a *agent) *writer {
	t.Helper()
	return spawnWriter(t, a, a.name)
}

// startRelabeler starts a writer on an agent's host that relabels a node, with keys that start with prefix.
func startRelabeler(t *testing.T, a *agent, prefix string, target awa.Node) *writer {
	t.Helper()
	text, err := json.Marshal(target)
	testaid.NoError(t, err)
	return spawnWriter(t, a, prefix, string(text))
}

func spawnWriter(t *testing.T, a *agent, prefix string, args ...string) *writer {
	t.Helper()
	self, err := os.Executable()
	testaid.NoError(t, err)
	out, err := os.CreateTemp(t.TempDir(), "writer")
	testaid.NoError(t, err)
	cmd := a.host.command(self, append([]string{a.addr(), a.key}, args...)...)
	cmd.Env = append(cmd.Env, childEnv(roleWriter, prefix))
	cmd.Stdout, cmd.Stderr = out, os.Stderr
	testaid.NoError(t, cmd.Start())
	w := &writer{agent: a, cmd: cmd, out: out, done: make(chan error, 1)}
	go func() { w.done <- cmd.Wait() }()
	t.Cleanup(func() { cmd.Process.Kill() })
	return w
}

// signal sends a signal to the writer, unless it has ended.
func (w *writer) signal(sig syscall.Signal) { w.cmd.Process.Signal(sig) }

// end stops the writer, even a paused one, and returns its edits in order.
func (w *writer) end(t *testing.T) []sentEdit {
	t.Helper()
	w.signal(syscall.SIGTERM)
	w.signal(syscall.SIGCONT)
	select {
	case err := <-w.done:
		if err != nil {
			t.Errorf("a writer ended with %v", err)
		}
	case <-time.After(waitMost):
		t.Errorf("a writer does not end")
	}
	defer w.out.Close()
	_, err := w.out.Seek(0, 0)
	testaid.NoError(t, err)
	var edits []sentEdit
	for records := json.NewDecoder(w.out); records.More(); {
		edit := sentEdit{agent: w.agent}
		testaid.NoError(t, records.Decode(&edit))
		edits = append(edits, edit)
	}
	return edits
}

// hasSucceededSince reports whether an edit that the running writer first sent after a time was acknowledged.
func (w *writer) hasSucceededSince(t *testing.T, since time.Time) bool {
	t.Helper()
	text, err := os.ReadFile(w.out.Name())
	testaid.NoError(t, err)
	for line := range bytes.Lines(text) {
		var edit sentEdit
		isComplete := json.Unmarshal(line, &edit) == nil // the last line may be incomplete
		if isComplete && edit.Outcome == acknowledged && edit.Sent.After(since) {
			return true
		}
	}
	return false
}

// countEdits returns the number of edits with an outcome.
func countEdits(edits []sentEdit, with outcome) int {
	count := 0
	for _, e := range edits {
		if e.Outcome == with {
			count++
		}
	}
	return count
}

// sleepBetween sleeps for a random time.
func sleepBetween(least, most time.Duration) { <-time.After(least + rand.N(most-least)) }
