//go:build system

package test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/test/program"
)

// reader types commands at an agent without a key, and reads its web port.
type reader struct {
	t     *testing.T
	agent *program.Agent
	web   string
}

// newReader starts the first agent of a cluster.
func newReader(t *testing.T, args ...string) reader {
	web := testaid.FreeAddr(t)
	return reader{t, program.Cluster(t, "", 1, append(args, "--web", web)...)[0], web}
}

// read returns what a command line prints, and its exit code as "exit N"; or the page at a path.
func (r reader) read(line string) string {
	words := strings.Fields(line)
	var result program.Result
	switch words[0] {
	case "check_awa":
		result = r.agent.Check("", words[1:]...)
	case "awa-agent":
		result = program.Run(r.t, words[0], append(words[1:], "--agent", r.agent.Addr(), "--key-file", "")...)
	default:
		page, err := exec.Command("curl", "-sS", "http://"+r.web+line).CombinedOutput()
		return fmt.Sprint(string(page), err)
	}
	return fmt.Sprintf("%s%sexit %d", result.Out, result.Errors, result.Code)
}

// sees reads until the text matches all patterns; for one that begins with !, until it does not.
func (r reader) sees(line string, patterns ...string) {
	r.t.Helper()
	testaid.Await(r.t, 30*time.Second, func() error {
		text := r.read(line)
		for _, pattern := range patterns {
			if pattern, not := strings.CutPrefix(pattern, "!"); regexp.MustCompile(pattern).MatchString(text) == not {
				return fmt.Errorf("%s, wrong about %q:\n%s", line, pattern, text)
			}
		}
		return nil
	})
}

func saveFile(t *testing.T, path, text string) {
	t.Helper()
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// One agent watches 30 nodes without one.
func TestAgentless(t *testing.T) {
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	hole, err := testaid.OpenHole()
	testaid.NoError(t, err)
	defer hole.Close()
	open, silent := web.Listener.Addr().(*net.TCPAddr).Port, hole.Addr.Port
	_, closed, _ := net.SplitHostPort(testaid.FreeAddr(t))
	told, file := newNotices(t), filepath.Join(t.TempDir(), "servers")
	r := newReader(t, "--on-event", told.program)
	well := fmt.Sprintf("[all:vars]\nansible_host=127.0.0.1\nansible_port=%d\n[web]\na1\nweb[01:26]\n", open)

	saveFile(t, file, well+"two words\n")
	r.sees("awa-agent node import --yes "+file, "line 7: ", "exit 2")
	// No resolver asks a name server about .onion (RFC 7686).
	saveFile(t, file, well+fmt.Sprintf("silent:%d\nclosed:%s\nlost ansible_host=lost.onion\n", silent, closed))
	r.sees("awa-agent node import "+file, `keep: has an agent +a1`, "add --yes to make 29 changes", "exit 2")
	r.sees("awa-agent node import --yes "+file, "Made 29 changes", "exit 0")
	r.sees("awa-agent node import "+file, "like that already", "exit 0")
	r.sees(fmt.Sprintf("awa-agent node add switch1 127.0.0.1 %s --tcp=%d,%d", closed, silent, open), "is node 31")
	r.sees(fmt.Sprintf("awa-agent node add switch1 127.0.0.1 --tcp %s,%d,%d", closed, silent, open), "like that already")

	const line = "AWA CRITICAL - 3 of 31 offline: silent no answer, closed port closed, lost name unknown \\|"
	r.sees("check_awa -v", line, "closed: start the service", "!systemctl", "exit 2")
	r.sees("check_awa --node switch1 -o json", `"verdict":"online"`, `"tcp":\["`+closed, `!"version"|skew_s`)
	r.sees("check_awa --node web01 -o influx", `awa_node,.*group=web.*node=web01 .*online=1i`)
	r.sees("/check", line)
	r.sees("/", "3 of 31 nodes are offline")
	r.sees("/metrics", `awa_node_online{node="web26"} 1`, `awa_node_online{node="silent"} 0`, "awa_isolated 0", "awa_voters 1")
	r.sees("/sd", "a1", "!web01")
	r.sees("awa-agent events --node silent", "offline.*no answer within 3s")
	testaid.Eventually(t, "people know of all three, in any order", func() bool {
		dead, _ := told.known()
		return len(dead) == 3
	})

	r.sees("awa-agent node maintain closed --until-online", "exit 0")
	r.sees(fmt.Sprint("awa-agent node set closed --port ", open), "exit 0")
	program.NewAgent(t, "web01", "--key-file", "", "--join", r.agent.Addr()).Start()
	r.sees("check_awa --node lost --node web01 -o json", `"asked":1`, `"version"`)
	r.sees("awa-agent node list", "!maintenance", `web02 .*\(no agent, from servers\)`, "!web01 .*no agent")

	saveFile(t, file, strings.Replace(well, "01:", "02:", 1))
	r.sees("awa-agent node import --prune --source other "+file, "like that already")
	r.sees("awa-agent node import --prune --yes "+file, "Made 3 changes")
	r.sees("check_awa", "OK - 28 nodes online")
	told.awaitDead(20 * time.Second)
	r.sees("awa-agent node add localhost --tcp "+closed, "at localhost:"+closed)
}
