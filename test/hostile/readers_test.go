//go:build system

package hostile

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// Test sizes, and how many bytes stalled readers may cost an agent.
const (
	longList    = 100_000  // changes
	idleReaders = 200      // of a long list
	readersGrow = 45 << 20 // their total budget, less than three full responses
	listedNodes = 1_000    // of a long status, each with labels of 7 KiB
	statusReads = 24       // of that status, each from a different sweep
	// Their budget: the 32 MiB that the agent promises, doubled for uncollected garbage.
	statusesGrow = 64 << 20
)

// folderWith creates a data directory with these changes. Its agent is not on the list yet.
func folderWith(t *testing.T, changes []awa.Change) string {
	t.Helper()
	dir := t.TempDir()
	st, err := store.Open(filepath.Join(dir, "awa.db"))
	testaid.NoError(t, err)
	defer st.Close()
	set := awa.ChangeSet{Cluster: awa.NewUID(), History: awa.NewHistory(awa.History{}), State: uint64(len(changes)),
		Changes: changes}
	testaid.NoError(t, consensus.BootstrapFrom(st, set))
	return dir
}

// startOn starts the only agent of a cluster on a copy of a data directory, and
// waits until check_awa says OK.
func startOn(t *testing.T, folder, keys string, args ...string) *rig.Agent {
	t.Helper()
	a := rig.NewAgent(t, "a1", append([]string{"--key-file", keys}, args...)...)
	testaid.NoError(t, os.CopyFS(a.Data(), os.DirFS(folder)))
	testaid.NoError(t, os.Chmod(a.Data(), 0o700))
	a.Start()
	testaid.Await(t, 60*time.Second, func() error {
		if r := a.Check(keys); r.Code != 0 {
			return fmt.Errorf("check_awa: %d %s%s", r.Code, r.Out, r.Errors)
		}
		return nil
	})
	return a
}

// connect opens a connection to an agent as a member, until the test ends.
func connect(t *testing.T, a *rig.Agent, keys string) net.Conn {
	t.Helper()
	conn, err := newDialer(t, "127.0.0.1", keys).dial(a.Addr())
	testaid.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// ask sends a request, waits for the response to start, and returns its reader.
func ask(t *testing.T, conn net.Conn, addr, target string) *bufio.Reader {
	t.Helper()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", target, addr)
	r := bufio.NewReader(conn)
	if _, err := r.Peek(1); err != nil {
		t.Fatalf("%s: no answer: %v", target, err)
	}
	return r
}

// readBody reads a response to its end.
func readBody(t *testing.T, r *bufio.Reader) []byte {
	t.Helper()
	resp, err := http.ReadResponse(r, nil)
	testaid.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s, %d bytes: %v", resp.Status, len(body), err)
	}
	return body
}

// checkGrowth fails the test when an agent's memory has grown by more than most.
func checkGrowth(t *testing.T, a *rig.Agent, before, most int, by string) {
	t.Helper()
	if now := a.PeakRSS(); now-before > most {
		t.Fatalf("%s: the agent grew from %d to %d MiB, at most %d more are allowed", by, before>>20, now>>20, most>>20)
	}
}

// checkDeadline returns how long a check may take: a second, or on a busy machine a multiple of its time
// without readers.
func checkDeadline(a *rig.Agent, keys string) time.Duration {
	most := time.Second
	for range 5 {
		most = max(most, 8*a.Check(keys).Took)
	}
	return most
}

// TestLongList requests a long list from clients that never read. Commands must still work as they
// do on a short list.
func TestLongList(t *testing.T) {
	changes := make([]awa.Change, 0, longList)
	for id := uint64(1); id < longList; id += 2 {
		node := (id + 1) / 2
		changes = append(changes,
			awa.Change{ID: id, Action: awa.Create,
				Data: fmt.Sprintf(`{"id":%d,"name":"node%d","host":"10.0.0.1","port":"25483","by":"ops@example.com",`+
					`"at":"2026-11-23T18:00:00Z"}`, node, node)},
			awa.Change{ID: id + 1, Action: awa.Delete,
				Data: fmt.Sprintf(`{"id":%d,"by":"ops@example.com","at":"2026-11-23T18:00:00Z"}`, node)})
	}
	folder := folderWith(t, changes)
	changes = nil
	none := folderWith(t, nil)
	eachKey(t, func(t *testing.T, keys string) {
		if keys == "" {
			testaid.ReleaseOnly(t)
		}
		a := startOn(t, folder, keys)
		short := startOn(t, none, keys)
		t.Run("the command line", func(t *testing.T) { commandLine(t, a, short, keys) })
		t.Run("readers who don't read", func(t *testing.T) { stallReaders(t, a, keys) })
	})
}

// commandLine reads and edits the list, using the short list as a baseline.
func commandLine(t *testing.T, a, short *rig.Agent, keys string) {
	for _, args := range [][]string{{"list"}, {"set", "a1", "--label", "x=y"}, {"maintain", "a1", "--for", "1h"},
		{"maintain", "a1", "--off"}} {
		args = append([]string{"node"}, args...)
		yardstick := command(t, short, keys, args...).Took
		before := a.CPU()
		if took := command(t, a, keys, args...).Took; took > 4*yardstick+500*time.Millisecond {
			t.Errorf("%v took %v with a long list and %v with a short one", args, took, yardstick)
		}
		if used := a.CPU() - before; used > 300*time.Millisecond {
			t.Errorf("%v cost the agent %v of processor time", args, used)
		}
	}
}

// stallReaders requests the whole list from clients that never read the response.
func stallReaders(t *testing.T, a *rig.Agent, keys string) {
	end := a.Witness(keys, checkDeadline(a, keys))
	before, open := a.RSS(), a.Descriptors()
	a.ResetPeak()
	var many []net.Conn
	for i := range idleReaders {
		conn := connect(t, a, keys)
		ask(t, conn, a.Addr(), []string{"/sync?state=-1", "/v1/changes"}[i%2])
		many = append(many, conn)
		checkGrowth(t, a, before, readersGrow, fmt.Sprintf("%d readers who don't read", i+1))
	}
	// They must not block an edit or an active reader.
	command(t, a, keys, "node", "set", "a1", "--label", "x=z")
	<-time.After(time.Second)
	checkGrowth(t, a, before, readersGrow, fmt.Sprintf("%d readers who don't read", len(many)))
	t.Logf("%d readers who don't read: the agent grew from %d to %d MiB", len(many), before>>20, a.PeakRSS()>>20)
	if end() == 0 {
		t.Error("nobody asked")
	}
	var all []json.RawMessage
	if body := readBody(t, ask(t, connect(t, a, keys), a.Addr(), "/sync?state=0")); json.Unmarshal(body, &all) != nil ||
		len(all) <= longList {
		t.Errorf("one who reads gets %d changes in %d bytes", len(all), len(body))
	}
	for _, conn := range many {
		conn.Close()
	}
	testaid.Await(t, 20*time.Second, func() error {
		if now := a.Descriptors(); now > open+20 {
			return fmt.Errorf("%d descriptors are open, before it were %d", now, open)
		}
		return nil
	})
}

// TestLongStatus requests a large status at different times, from clients that never read it.
func TestLongStatus(t *testing.T) {
	var changes []awa.Change
	labels := map[string]string{}
	for i := range 28 {
		labels[fmt.Sprintf("label%d", i)] = strings.Repeat("x", 250)
	}
	for id := uint64(1); id <= listedNodes; id++ { // under maintenance, to keep the cluster OK
		data, err := json.Marshal(awa.Node{ID: id, Name: fmt.Sprintf("node%d", id), Host: "127.0.0.1", Port: 1,
			Labels: labels, Maintenance: "2199-01-01T00:00:00Z"})
		testaid.NoError(t, err)
		changes = append(changes, awa.Change{ID: id, Action: awa.Create, Data: string(data)})
	}
	a := startOn(t, folderWith(t, changes), "", "--web", "127.0.0.1:0")
	for range 3 { // include the sweeps' own memory in the baseline
		readBody(t, ask(t, connect(t, a, ""), a.Addr(), "/v1/status"))
	}
	before := a.RSS()
	a.ResetPeak()
	for i := range statusReads {
		ask(t, connect(t, a, ""), a.Addr(), []string{"/v1/status", "/status"}[i%2])
		checkGrowth(t, a, before, statusesGrow, fmt.Sprintf("%d readers who don't read", i+1))
	}
	t.Logf("%d readers who don't read: the agent grew from %d to %d MiB", statusReads, before>>20, a.PeakRSS()>>20)
	var st struct{ Nodes []json.RawMessage }
	if body := readBody(t, ask(t, connect(t, a, ""), a.Addr(), "/v1/status")); json.Unmarshal(body, &st) != nil ||
		len(st.Nodes) != listedNodes+1 {
		t.Errorf("one who reads gets %d nodes in %d bytes", len(st.Nodes), len(body))
	}
}
