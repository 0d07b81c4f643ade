package replica

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Clusters in which nothing fails, but disks and links differ in speed. The sleeps model those delays on
// synctest's clock, and take no real time.

// pace is how long a server takes for a write to its disk, and for a message to the other voters.
type pace struct{ disk, link time.Duration }

// slowDisk is a list whose writes for Raft take time.
type slowDisk struct {
	List
	delay time.Duration
}

func (d slowDisk) AppendLog(first uint64, entries [][]byte) error {
	time.Sleep(d.delay)
	return d.List.AppendLog(first, entries)
}

func (d slowDisk) Decide(entries []awa.Entry) ([]awa.Outcome, error) {
	time.Sleep(2 * d.delay) // it has more pages to write
	return d.List.Decide(entries)
}

// slowLink delays the edits, fetches and Raft messages that an agent sends.
type slowLink struct {
	Peers
	delay time.Duration
}

func (l slowLink) Edit(ctx context.Context, addr string, e awa.Edit, hops int) (uint64, awa.Node, error) {
	time.Sleep(l.delay)
	return l.Peers.Edit(ctx, addr, e, hops)
}

func (l slowLink) Sync(ctx context.Context, addr string, since awa.Position, limit int) (awa.ChangeSet, error) {
	time.Sleep(l.delay)
	return l.Peers.Sync(ctx, addr, since, limit)
}

func (l slowLink) DialRaft(ctx context.Context, addr, uid string) (net.Conn, error) {
	conn, err := l.Peers.DialRaft(ctx, addr, uid)
	if err != nil {
		return nil, err
	}
	return slowConn{conn, l.delay}, nil
}

type slowConn struct {
	net.Conn
	delay time.Duration
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}

// noFetching fails the test if an agent fetches changes. For a leader, that is the first step of a repair.
type noFetching struct {
	Peers
	t *testing.T
}

func (p noFetching) Sync(_ context.Context, addr string, since awa.Position, _ int) (awa.ChangeSet, error) {
	p.t.Errorf("the leader asks %s for the changes after %d, want it to rely on its own log", addr, since.State)
	return awa.ChangeSet{}, errRefused
}

// startAtPaces starts an agent for each pace, and waits until all are listed. The first agent leads.
func (l *lab) startAtPaces(paces []pace) (all []*labAgent) {
	var contacts []string
	for i, p := range paces {
		slowDown := func(c *Config, _ *awa.Node) {
			c.List = slowDisk{c.List, p.disk}
			c.Peers = slowLink{c.Peers, p.link}
			if i == 0 {
				c.Peers = noFetching{c.Peers, l.t}
			}
		}
		all = append(all, l.start(fmt.Sprint("n", i+1), fmt.Sprintf("10.0.0.%d:1", i+1), "", slowDown, contacts...))
		contacts = []string{all[0].addr}
	}
	l.waitForListing(all...)
	return all
}

// editAtOnce has 16 clients add nodes through all agents, and returns the names that were confirmed.
func (l *lab) editAtOnce(all []*labAgent, editsEach int) (confirmed []string) {
	var mu sync.Mutex
	var clients sync.WaitGroup
	for client := range 16 {
		clients.Go(func() {
			for i := range editsEach {
				// Uneven simulated pauses let an edit meet the others at every stage.
				time.Sleep(time.Duration((client*7+i*13)%50) * time.Millisecond)
				name := fmt.Sprintf("x%d-%d", client, i)
				through := all[(client+i)%len(all)]
				if err := <-through.editLater(fmt.Sprintf(`{"name":%q,"host":"h","port":1}`, name)); err != nil {
					l.t.Errorf("adding %s through %s: %v, want it confirmed", name, through.name, err)
					return
				}
				mu.Lock()
				confirmed = append(confirmed, name)
				mu.Unlock()
			}
		})
	}
	clients.Wait()
	return confirmed
}

func TestLab_healthyClusterNeedsNoRepair(t *testing.T) {
	testaid.Slow(t)
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		paces  []pace
		voters int // when the edits begin
	}{
		"the leader has the slowest disk": {[]pace{{5 * ms, 0}, {0, ms}, {ms, 3 * ms}}, 3},
		"five voters and a follower": {
			[]pace{{8 * ms, ms}, {0, 0}, {ms, 20 * ms}, {30 * ms, 0}, {0, 2 * ms}, {0, 0}}, 5},
		"votes are given meanwhile": {[]pace{{150 * ms, ms}, {0, 0}, {0, 9 * ms}, {ms, 0}, {40 * ms, 0}}, 1},
	} {
		runLab(t, name, func(t *testing.T, l *lab) {
			all := l.startAtPaces(test.paces)
			l.waitForVoters(test.voters)
			logged := map[*labAgent]int{}
			for _, a := range all {
				logged[a] = len(a.log.String())
			}
			confirmed := l.editAtOnce(all, 30)
			if got, want := len(all[0].Voters()), min(len(all), 5); got != want {
				t.Errorf("after the edits there are %d voters, want %d", got, want)
			}
			l.waitForSameList()
			for _, a := range all {
				if got, want := a.st.Len()-len(all), len(confirmed); got != want {
					t.Errorf("%s has %d of the %d confirmed nodes", a.name, got, want)
				}
				// Every repair logs a warning or an error.
				for line := range strings.Lines(a.log.String()[logged[a]:]) {
					if !strings.Contains(line, "level=INFO") {
						t.Errorf("%s logs %swant no warning in a healthy cluster", a.name, line)
					}
				}
			}
		})
	}
}
