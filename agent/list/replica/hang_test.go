package replica

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Disks whose writes don't return. All sleeps are simulated.

// The kinds of write that can be the first to hang.
const (
	logWrite   = "log append"
	listWrite  = "list write"
	voteWrite  = "vote"
	eventWrite = "events"
)

// hangingDisk is a list whose writes can hang. As in the store, a write waits for the previous write.
type hangingDisk struct {
	List
	writeLock chan struct{} // capacity 1: held during a write. A mutex would stop the bubble's clock.
	hangsAt   atomic.Pointer[string]
	began     atomic.Pointer[time.Time]
	resumed   chan struct{} // closed by resume
	resume    func()        // ends the hang for good
}

func newHangingDisk(list List) *hangingDisk {
	d := &hangingDisk{List: list, writeLock: make(chan struct{}, 1), resumed: make(chan struct{})}
	d.resume = sync.OnceFunc(func() { close(d.resumed) })
	return d
}

// write returns when the disk would have finished a write.
func (d *hangingDisk) write(kind string) {
	d.writeLock <- struct{}{}
	if at := d.hangsAt.Load(); at != nil && *at == kind {
		d.began.Store(new(time.Now()))
		<-d.resumed
		d.began.Store(nil)
	}
	<-d.writeLock
}

// hang makes the next write of a kind hang. No part of a replica writes events, so hang starts that write itself.
func (d *hangingDisk) hang(kind string) {
	d.hangsAt.Store(&kind)
	if kind == eventWrite {
		go d.write(kind)
	}
}

func (d *hangingDisk) Writing() time.Duration {
	if began := d.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// LogEntry hangs with a write, as it does in the store while bbolt writes its meta page.
func (d *hangingDisk) LogEntry(index uint64) ([]byte, bool, error) {
	if d.began.Load() != nil {
		<-d.resumed
	}
	return d.List.LogEntry(index)
}

func (d *hangingDisk) AppendLog(first uint64, entries [][]byte) error {
	d.write(logWrite)
	return d.List.AppendLog(first, entries)
}

func (d *hangingDisk) SetStable(key string, value []byte) error {
	d.write(voteWrite)
	return d.List.SetStable(key, value)
}

func (d *hangingDisk) Decide(entries []awa.Entry) ([]awa.Outcome, error) {
	d.write(listWrite)
	return d.List.Decide(entries)
}

func (d *hangingDisk) SetPlace(index, term uint64, voters awa.VoterSet) error {
	d.write(listWrite)
	return d.List.SetPlace(index, term, voters)
}

// withHangingDisks starts n agents whose disks can hang, and returns them when they have chosen their voters. The
// first agent leads.
func (l *lab) withHangingDisks(n, voters int) (all []*labAgent, disks []*hangingDisk) {
	var contacts []string
	for _, i := range "12345"[:n] {
		var disk *hangingDisk
		a := l.start("n"+string(i), "10.0.0."+string(i)+":1", "", func(c *Config, _ *awa.Node) {
			disk = newHangingDisk(c.List)
			c.List = disk
		}, contacts...)
		l.t.Cleanup(disk.resume)
		all = append(all, a)
		disks = append(disks, disk)
		contacts = []string{all[0].addr}
	}
	l.waitForListing(all...)
	l.waitForVoters(voters)
	l.waitForSameList()
	if !all[0].IsLeader() {
		l.t.Fatal("n1 does not lead")
	}
	return all, disks
}

// editLater starts an edit and returns the channel that gets its error.
func (a *labAgent) editLater(data string) <-chan error {
	e, err := awa.Edit{Action: awa.Create, Data: []byte(data)}.Parse()
	testaid.NoError(a.lab.t, err)
	done := make(chan error, 1)
	go func() {
		_, _, err := a.Edit(context.Background(), e, 0)
		done <- err
	}()
	return done
}

// expectLeader fails the test unless all agents name the same leader, which is not the agent with the hung disk.
func (l *lab) expectLeader(all []*labAgent, hung *labAgent) {
	l.t.Helper()
	leader := all[slices.IndexFunc(all, func(a *labAgent) bool { return a != hung })].Leader()
	for _, a := range all {
		if got := a.Leader(); got == "" || got == hung.uid || got != leader {
			l.t.Fatalf("%s names the leader %q while the disk of %s hangs", a.name, a.Replica.nameOf(got), hung.name)
		}
	}
}

// The leader's disk hangs. Another voter leads within 30 s, and every agent accepts edits. The old leader reports its
// disk, survives the loss of its vote, and catches up when the disk returns.
func TestLab_LeaderDiskHangs(t *testing.T) {
	testaid.Slow(t)
	for name, test := range map[string]struct {
		write  string
		edited bool // an edit arrives during the hang
		lasts  time.Duration
	}{
		"log append":                {logWrite, true, 2 * time.Minute},
		"log append, briefly":       {logWrite, true, 0},
		"list write":                {listWrite, true, 2 * time.Minute},
		"events, and then an edit":  {eventWrite, true, 2 * time.Minute},
		"events, on an idle leader": {eventWrite, false, 2 * time.Minute},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all, disks := l.withHangingDisks(4, 3)
			hung := all[0]
			disks[0].hang(test.write)
			time.Sleep(time.Millisecond) // simulated
			var first <-chan error
			if test.edited {
				first = hung.editLater(nodeJSON(0))
			}
			time.Sleep(30 * time.Second) // simulated
			l.expectLeader(all, hung)
			if test.edited {
				if err := <-first; !errors.Is(err, awa.ErrUnknownOutcome) || !strings.Contains(err.Error(), "disk") {
					t.Errorf("the edit that met the hang ended with: %v", err)
				}
			}
			for i, a := range all {
				a.mustEdit(awa.Create, nodeJSON(i+1))
			}
			for end := time.Now().Add(test.lasts); time.Now().Before(end); time.Sleep(time.Second) { // simulated
				l.expectLeader(all, hung)
			}
			self, err := labPeers{all[1]}.Ping(t.Context(), hung.addr, true)
			if err != nil || !slices.Contains(self.Health, awa.DiskReadOnly) {
				t.Errorf("n1 answers a ping with %v, %v", self.Health, err)
			}
			disks[0].resume()
			l.waitForSameList()
			l.waitForVoters(3)
			hung.mustEdit(awa.Create, nodeJSON(9))
			l.waitForSameList()
			if got := hung.Conditions(); len(got) > 0 {
				t.Errorf("n1 still reports %v", got)
			}
		})
	}
}

// A voter's disk hangs while it writes its vote. The other voters elect a leader without it.
func TestLab_VoteHangs(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all, disks := l.withHangingDisks(5, 5)
		hung := all[1]
		disks[1].hang(voteWrite)
		all[0].raft.HandOver(hung.uid)
		all[0].stop()
		time.Sleep(30 * time.Second) // simulated
		l.expectLeader(all[1:], hung)
		hung.mustEdit(awa.Create, nodeJSON(1))
		time.Sleep(2 * time.Minute) // simulated
		disks[1].resume()
		l.waitForSameList()
	})
}

// A write that takes some seconds, as during a VM snapshot, causes no election.
func TestLab_SlowWriteKeepsLeader(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all, disks := l.withHangingDisks(3, 3)
		_, before, _ := all[0].raft.Leader()
		disks[0].hang(logWrite)
		done := all[0].editLater(nodeJSON(1))
		time.Sleep(15 * time.Second) // simulated
		disks[0].resume()
		testaid.NoError(l.t, <-done)
		time.Sleep(time.Minute) // simulated
		if _, term, _ := all[0].raft.Leader(); term != before || !all[0].IsLeader() {
			l.t.Errorf("the term went from %d to %d", before, term)
		}
	})
}

// The only voter keeps the lead while its disk hangs, and says why it can't decide edits.
func TestLab_OnlyVoterDiskHangs(t *testing.T) {
	withLab(t, func(l *lab) {
		all, disks := l.withHangingDisks(2, 1)
		disks[0].hang(eventWrite)
		time.Sleep(time.Minute) // simulated
		if err := <-all[0].editLater(nodeJSON(1)); err == nil || !strings.Contains(err.Error(), "disk") {
			l.t.Errorf("the edit ended with: %v", err)
		}
		if !all[0].IsLeader() || all[1].Leader() != all[0].uid {
			l.t.Error("n1 does not lead")
		}
		disks[0].resume()
		all[1].mustEdit(awa.Create, nodeJSON(2))
		l.waitForSameList()
	})
}
