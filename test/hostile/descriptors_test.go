//go:build system

package hostile

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// fileLimit makes a command start with the given open-file limit.
func fileLimit(n int) func(*exec.Cmd) {
	return func(cmd *exec.Cmd) {
		cmd.Args = append([]string{"sh", "-c", `ulimit -n "$0" && exec "$@"`, strconv.Itoa(n), cmd.Path}, cmd.Args[1:]...)
		cmd.Path = "/bin/sh"
	}
}

// lowerFileLimit lowers the soft open-file limit of a running process.
func lowerFileLimit(t *testing.T, pid int, n uint64) (restore func()) {
	t.Helper()
	var before unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &before); err != nil {
		testaid.Skip(t, "prlimit: ", err)
	}
	testaid.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: n, Max: before.Max}, nil))
	return func() { testaid.NoError(t, unix.Prlimit(pid, unix.RLIMIT_NOFILE, &before, nil)) }
}

// fakeAgents returns nodes that answer pings, as cluster members if keys is set. They never close a
// connection first.
func fakeAgents(t *testing.T, keys string, n int) []awa.Node {
	t.Helper()
	var all []awa.Node
	for i := range n {
		name, uid := fmt.Sprintf("fake%d", i), awa.NewUID()
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		testaid.NoError(t, err)
		port := awa.Port(ln.Addr().(*net.TCPAddr).Port)
		if keys != "" {
			read, err := trust.ReadFile(keys, false)
			testaid.NoError(t, err)
			ring, err := trust.NewAgent(read, uid, name)
			testaid.NoError(t, err)
			ln = ring.Listener(ln, func(net.Addr, error) {})
		}
		body, err := json.Marshal(map[string]awa.Self{"status": {Name: name, UID: uid, Time: time.Now().Unix()}})
		testaid.NoError(t, err)
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(body) })}
		var served sync.WaitGroup
		served.Go(func() { s.Serve(ln) })
		t.Cleanup(func() { s.Close(); served.Wait() })
		all = append(all, awa.Node{Name: name, Host: "127.0.0.1", Port: port})
	}
	return all
}

// addNodes puts nodes on a cluster's list.
func addNodes(t *testing.T, c *api.Client, addr string, nodes []awa.Node) {
	t.Helper()
	for _, n := range nodes {
		data := fmt.Sprintf(`{"name":%q,"host":%q,"port":%d}`, n.Name, n.Host, n.Port)
		if _, _, err := c.Edit(t.Context(), addr, awa.Edit{Action: awa.Create, Data: []byte(data)}, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDescriptors starts an agent with ulimit -n 64 in a cluster of 125 nodes, 43 of them alive. It
// must see all of those in each sweep, and they must see it.
func TestDescriptors(t *testing.T) {
	const limit, listed, fakes = 64, 125, 40
	eachKey(t, func(t *testing.T, keys string) {
		agents := rig.NewHealthyCluster(t, keys, 2).Agents
		c := newDialer(t, "127.0.0.1", keys).client(t)
		addNodes(t, c, agents[0].Addr(), fakeAgents(t, keys, fakes))
		dead := make([]awa.Node, listed-3-fakes)
		for i := range dead {
			dead[i] = awa.Node{Name: fmt.Sprintf("dead%d", i), Host: "127.0.0.9", Port: awa.Port(1 + i)}
		}
		addNodes(t, c, agents[0].Addr(), dead)
		small := rig.NewAgent(t, "small", "--key-file", keys, "--join", agents[0].Addr())
		small.Change = fileLimit(limit)
		small.Start()
		testaid.Await(t, 30*time.Second, func() error {
			if s, err := c.ClusterStatus(t.Context(), small.Addr(), false); err != nil || len(s.Nodes) != listed {
				return fmt.Errorf("%d nodes: %w", len(s.Nodes), err)
			}
			return nil
		})

		most := 0
		for round := range 10 {
			var all sync.WaitGroup
			for _, asked := range []*rig.Agent{small, small, agents[0]} {
				all.Go(func() {
					s, err := c.ClusterStatus(t.Context(), asked.Addr(), false)
					if err != nil {
						t.Errorf("round %d at %s: %v", round, asked.Name, err)
					}
					for _, n := range s.Nodes {
						gone := strings.HasPrefix(n.Node.Name, "dead")
						if want := map[bool]awa.Verdict{true: awa.Offline, false: awa.Online}[gone]; n.Verdict != want ||
							gone && n.Error != "connection refused" {
							t.Errorf("round %d: for %s, %s is %s: %s", round, asked.Name, n.Node.Name, n.Verdict, n.Error)
						}
					}
				})
			}
			all.Wait()
			most = max(most, small.Descriptors())
		}
		if most >= limit {
			t.Errorf("it has %d descriptors open, all that it may have", most)
		}
		r := small.Check(keys, "-c", "~:")
		if r.Code != 0 || !strings.Contains(r.Out, "online=43") || r.Took > testaid.Stretch(5*time.Second) {
			t.Errorf("check_awa at %s: %d after %v: %s%s", small.Name, r.Code, r.Took, r.Out, r.Errors)
		}
		t.Logf("%d of %d descriptors were open at most", most, limit)
		warned := strings.Count(small.Log.String(), "the open-file limit is low for this list")
		if warned != 1 || !strings.Contains(small.Log.String(), `"limit":64`) {
			t.Errorf("the warning stands %d times in the log", warned)
		}
		if strings.Contains(small.Log.String(), "too many open files") {
			t.Error("something lacked a descriptor")
		}
	})
}

// TestDescriptors_shortage starves a running agent of file descriptors. It must report that it
// couldn't probe, and keep its previous verdicts.
func TestDescriptors_shortage(t *testing.T) {
	eachKey(t, func(t *testing.T, keys string) {
		agents := rig.NewHealthyCluster(t, keys, 3).Agents
		a := agents[0]
		c := newDialer(t, "127.0.0.1", keys).client(t)
		addNodes(t, c, a.Addr(), []awa.Node{{Name: "dead", Host: "127.0.0.9", Port: 1}})
		before := status(t, c, a)
		restore := lowerFileLimit(t, a.PID(), 4)
		testaid.Await(t, 20*time.Second, func() error {
			_, err := c.ClusterStatus(t.Context(), a.Addr(), false) // over the connection that is open
			if !errors.Is(err, awa.ErrShortage) {
				return fmt.Errorf("without descriptors it says: %w", err)
			}
			if !strings.Contains(err.Error(), "LimitNOFILE=") {
				t.Errorf("the sentence doesn't say what to do: %v", err)
			}
			return nil
		})
		testaid.Await(t, 20*time.Second, func() error {
			if _, err := c.ClusterStatus(t.Context(), a.Addr(), true); !errors.Is(err, awa.ErrShortage) {
				return fmt.Errorf("its last sweep: %w", err)
			}
			return nil
		})
		restore()
		testaid.Await(t, 20*time.Second, func() error {
			if r := a.Check(keys, "-c", "~:"); r.Code != 0 || !strings.Contains(r.Out, "online=3") {
				return fmt.Errorf("afterwards: %d %s", r.Code, r.Out)
			}
			return nil
		})
		after := status(t, c, a)
		for i, n := range after {
			if n.Verdict != before[i].Verdict || !n.Since.Equal(before[i].Since) {
				t.Errorf("%s was %s since %v, and is %s since %v", n.Node.Name, before[i].Verdict, before[i].Since, n.Verdict,
					n.Since)
			}
		}
		if n := strings.Count(a.Log.String(), "some nodes not checked"); n != 1 {
			t.Errorf("it is logged %d times", n)
		}
		if strings.Count(a.Log.String(), "node is offline") > 1 { // one node really is offline
			t.Error("the log names living nodes offline")
		}
	})
}

func status(t *testing.T, c *api.Client, a *rig.Agent) []awa.NodeStatus {
	t.Helper()
	s, err := c.ClusterStatus(t.Context(), a.Addr(), false)
	testaid.NoError(t, err)
	return s.Nodes
}

// TestDescriptors_check runs check_awa with fewer and fewer descriptors. It must work or report
// UNKNOWN, and never mistake the shortage for a dead cluster.
func TestDescriptors_check(t *testing.T) {
	eachKey(t, func(t *testing.T, keys string) {
		a := rig.NewHealthyCluster(t, keys, 2).Agents[0]
		unknown := 0
		for limit := 4; limit <= 16; limit++ {
			cmd := exec.Command(program.Path("check_awa"), "-H", a.Addr(), "-k", keys)
			cmd.Dir, cmd.Env = t.TempDir(), os.Environ()
			fileLimit(limit)(cmd)
			out, err := cmd.Output()
			code := cmd.ProcessState.ExitCode()
			if code == 3 && strings.HasPrefix(string(out), "AWA UNKNOWN - ") && strings.Contains(string(out), "ulimit -n") {
				unknown++
			} else if code != 0 {
				t.Errorf("with %d descriptors: %v %s", limit, err, out)
			}
		}
		if unknown == 0 || unknown > 8 {
			t.Errorf("of the limits from 4 to 16, it did not work with %d", unknown)
		}
	})
}

// TestDescriptors_too_few starts an agent with too few descriptors to ever work.
func TestDescriptors_too_few(t *testing.T) {
	a := rig.NewAgent(t, "a1")
	a.Spawn([]string{"run", "--my-name", "a1", "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir",
		a.Data(), "--first"}, fileLimit(24))
	if code := a.Wait(20 * time.Second); code != 2 || !strings.Contains(a.Log.String(), "LimitNOFILE=") {
		t.Errorf("exit code %d:\n%s", code, a.Log)
	}
}
