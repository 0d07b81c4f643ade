package store

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"

	bolt "go.etcd.io/bbolt"
)

// childCommand returns a command that runs this test binary to do a job on a file.
func childCommand(t *testing.T, job, path, argument string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0], path, argument)
	cmd.Env = append(os.Environ(), childEnv+"="+job)
	cmd.Stderr = os.Stderr
	return cmd
}

// exitOnError ends a child process if err is not nil.
func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "child:", err)
		os.Exit(1)
	}
}

// writerChild writes edits and log entries until it is killed. After each batch, it prints the id and the log
// index of the newest change.
func writerChild(path, round string) {
	s, err := Open(path)
	exitOnError(err)
	if s.Meta().Cluster == "" {
		exitOnError(s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	}
	seed, err := strconv.ParseUint(round, 10, 64)
	exitOnError(err)
	r := rand.New(rand.NewPCG(seed, 2))
	for n := 0; ; n++ {
		batch := make([]awa.Entry, 1+r.IntN(6))
		log := make([][]byte, len(batch))
		for i := range batch {
			data := fmt.Sprintf(`{"name":"n%s-%d-%d","host":"h","port":1,"note":%q}`, round, n, i,
				strings.Repeat("x", r.IntN(3000)))
			batch[i] = awa.Entry{Index: s.Meta().Index + 1 + uint64(i), Term: seed, Edit: awa.Edit{Action: awa.Create,
				Data: []byte(data)}}
			if nodes := s.Nodes(); len(nodes) > 20 {
				batch[i].Edit = awa.Edit{Action: awa.Delete, Data: fmt.Appendf(nil, `{"id":%d}`, nodes[i].ID)}
			}
			log[i] = batch[i].Edit.Data
		}
		exitOnError(s.AppendLog(batch[0].Index, log))
		if r.IntN(10) == 0 {
			exitOnError(s.DeleteLog(0, batch[0].Index-1))
		}
		outcomes, err := s.Decide(batch)
		exitOnError(err)
		for _, o := range outcomes {
			exitOnError(o.Err)
		}
		newest := outcomes[len(outcomes)-1].Change
		_, err = fmt.Printf("%d %d\n", newest.ID, newest.Index)
		exitOnError(err)
	}
}

func TestStore_killed_writer_loses_nothing_acknowledged(t *testing.T) {
	t.Parallel()
	const rounds = 10
	path := t.TempDir() + "/awa.db"
	r := rand.New(rand.NewPCG(1, 3))
	for round := range rounds {
		cmd := childCommand(t, "writer", path, strconv.Itoa(round))
		out, err := cmd.StdoutPipe()
		noError(t, err)
		noError(t, cmd.Start())
		// Odd rounds kill the child after some batches, and even rounds at a random time. In round 0, that can be
		// while it creates the file.
		kill := func() { noError(t, cmd.Process.Kill()) }
		after := r.IntN(25)
		if round%2 == 0 {
			after = -1
			defer time.AfterFunc(time.Duration(r.IntN(60_000))*time.Microsecond, kill).Stop()
		}
		var id, index uint64 // newest acknowledged
		lines := bufio.NewReader(out)
		for n := 0; ; n++ {
			if n == after {
				kill()
			}
			line, err := lines.ReadString('\n')
			if err != nil {
				break
			}
			_, err = fmt.Sscan(line, &id, &index)
			noError(t, err)
		}
		if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			t.Fatalf("round %d: the child ended with %v before it was killed", round, err)
		}
		s, err := Open(path)
		noError(t, err)
		checkConsistent(t, s)
		if s.State() < id || s.Meta().Index < index {
			t.Fatalf("round %d: change %d at log index %d was acknowledged, there is %d at %d", round, id, index, s.State(),
				s.Meta().Index)
		}
		if id > 0 {
			changes, err := s.Changes(id-1, 1)
			noError(t, err)
			equal(t, "index of the newest change", changes[0].Index, index)
			equal(t, "term of the newest change", changes[0].Term, uint64(round))
			_, last, err := s.LogBounds()
			noError(t, err)
			if last < index {
				t.Fatalf("round %d: the log ends at %d, %d was acknowledged", round, last, index)
			}
			// Entries that are not in the list yet must be in the log, so that they can be replayed.
			for i := s.Meta().Index + 1; i <= last; i++ {
				if _, found, err := s.LogEntry(i); err != nil || !found {
					t.Fatalf("log entry %d: %t, %v", i, found, err)
				}
			}
		}
		noError(t, s.Close())
	}
}

// If a process is killed while it creates the file, the file is either absent or valid.
func TestOpen_after_a_kill_while_the_file_is_made(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 4))
	for range 20 {
		path := t.TempDir() + "/awa.db"
		cmd := childCommand(t, "writer", path, "0")
		noError(t, cmd.Start())
		<-time.After(time.Duration(r.IntN(12_000)) * time.Microsecond)
		noError(t, cmd.Process.Kill())
		cmd.Wait()
		mustOpen(t, path)
	}
}

// limitedChild simulates a full disk: it writes until the file reaches a size limit, and then raises the limit.
func limitedChild(path, limit string) {
	signal.Ignore(syscall.SIGXFSZ)
	s, err := Open(path)
	exitOnError(err)
	exitOnError(s.Init(awa.ChangeSet{Cluster: "c1", History: testHistory}))
	note := strings.Repeat("x", 9000)
	batch := func() []awa.Entry {
		var all []awa.Entry
		for i := range uint64(4) {
			index := s.Meta().Index + 1 + i
			data := fmt.Sprintf(`{"name":"n%d","host":"h","port":1,"note":%q}`, index, note)
			all = append(all, awa.Entry{Index: index, Term: 1, Edit: awa.Edit{Action: awa.Create, Data: []byte(data)}})
		}
		return all
	}
	_, err = s.Decide(batch())
	exitOnError(err)

	var old syscall.Rlimit
	exitOnError(syscall.Getrlimit(syscall.RLIMIT_FSIZE, &old))
	low := old
	_, err = fmt.Sscan(limit, &low.Cur) // the type of Cur differs between systems
	exitOnError(err)
	exitOnError(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &low))
	full := error(nil)
	for n := 0; full == nil; n++ {
		before := s.State()
		_, full = s.Decide(batch())
		if full == nil {
			before += 4
		}
		if changes, err := s.Changes(0, 0); s.State() != before || err != nil || uint64(len(changes)) != before {
			exitOnError(fmt.Errorf("the list holds %d changes, and not %d: %w", len(changes), before, err))
		}
		if n > 1000 {
			exitOnError(fmt.Errorf("the disk is never full"))
		}
	}
	if !strings.Contains(full.Error(), path) || !strings.Contains(full.Error(), syscall.EFBIG.Error()) {
		exitOnError(fmt.Errorf("the error does not name the file and the cause: %w", full))
	}
	if s.AppendLog(1, [][]byte{make([]byte, 1<<20)}) == nil || s.SetStable("k", make([]byte, 1<<20)) == nil {
		exitOnError(fmt.Errorf("a full disk takes a log entry"))
	}
	if voters := (awa.VoterSet{Index: 1, UIDs: []string{strings.Repeat("u", 1<<20)}}); s.SetVoters(voters) == nil ||
		s.Meta().Voters.Index != 0 {
		exitOnError(fmt.Errorf("a full disk takes voters"))
	}

	exitOnError(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: roomBytes / 2, Max: old.Max}))
	if s.Room() == nil {
		exitOnError(fmt.Errorf("a full disk has room"))
	}

	exitOnError(syscall.Setrlimit(syscall.RLIMIT_FSIZE, &old))
	state := s.State()
	outcomes, err := s.Decide(batch())
	exitOnError(err)
	if outcomes[0].Err != nil || s.State() != state+4 {
		exitOnError(fmt.Errorf("after the limit was raised: %w, state %d after %d", outcomes[0].Err, s.State(), state))
	}
	exitOnError(s.Close())
	os.Exit(0)
}

func TestStore_full_disk_changes_nothing(t *testing.T) {
	for name, limit := range map[string]string{
		"while pages are written":   "300000", // in the middle of the first map
		"while the file is growing": strconv.Itoa(firstMap),
	} {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir() + "/awa.db"
			cmd := childCommand(t, "limited", path, limit)
			noError(t, cmd.Run())
			s := mustOpen(t, path)
			if s.State() < 8 {
				t.Errorf("only %d changes", s.State())
			}
			equal(t, "nodes", uint64(len(s.Nodes())), s.State())
		})
	}
}

// If a failed commit may have left its meta page on disk, all later writes fail, because memory and disk may
// differ.
func TestStore_doubtful_write_is_the_last(t *testing.T) {
	s := newInitialized(t)
	mustDecide(t, s, createNode(1))
	id := 0
	noError(t, s.update(func(tx *bolt.Tx) error {
		id = tx.ID()
		return bucketOf(tx, bucketStable).Put([]byte("k"), withSum([]byte("k"), nil))
	}))
	equal(t, "a transaction that left no trace is visible", s.visible(id+1), false)
	equal(t, "a transaction with a meta page is visible", s.visible(id), true)
	s.failed = syscall.EIO
	if _, err := s.Decide(edits(s, createNode(2))); err != s.failed {
		t.Errorf("a write after a doubtful one gives %v", err)
	}
	dir := filepath.Dir(s.path)
	noError(t, os.Rename(dir, dir+".away")) // so that a test write fails too
	if _, err := s.Decide(edits(s, createNode(2))); !errors.Is(err, syscall.ENOENT) {
		t.Errorf("while the disk is broken, a write gives %v, want the disk's error", err)
	}
	noError(t, os.Rename(dir+".away", dir))
	equal(t, "state", s.State(), 1)
	equal(t, "state after a restart", reopen(t, s).State(), 1)
}
