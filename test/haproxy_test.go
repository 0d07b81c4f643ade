//go:build system

package test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awatest/testaid"
)

// TestCheck_haproxy has HAProxy take GET /check for the health check of a server, with the
// selection of a check.
func TestCheck_haproxy(t *testing.T) {
	t.Parallel()
	if !ownHost(t, handlerHosts, "haproxy") {
		return
	}
	s := newSiteWith(t, []string{"--web", ":25484"}, siteNode{name: "web1", host: "10.0.0.1", label: "role=web"})
	for _, n := range []siteNode{{"web2", "10.0.0.2", "role=web"}, {"db1", "10.0.0.3", "role=db"}} {
		a := newAgent(t, n.name, "--join", "10.0.0.1", "--key-file", s.keyFile, "--my-host", n.host, "--listen", n.host+":25483")
		a.Start()
		s.agents[n.name] = a
	}
	s.awaitOK(t, "10.0.0.1", 3)
	for name, label := range map[string]string{"web2": "role=web", "db1": "role=db"} {
		s.node(t, "set", name, "--label", label, "--agent", "10.0.0.1")
	}
	dir := t.TempDir()
	conf := filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(conf, []byte(`
global
	stats socket `+dir+`/stats.sock level admin
defaults
	mode http
	timeout connect 2s
	timeout client 5s
	timeout server 5s
frontend all
	bind 127.0.0.1:8080
	default_backend cluster
backend cluster
	option httpchk GET /check
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
backend databases
	option httpchk GET /check?label=role%3Ddb&unreachable-warning=~:
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
backend agent
	option httpchk GET /healthz
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
backend options
	option httpchk /check
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
backend agent_options
	option httpchk /healthz
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
backend bare
	option httpchk
	server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1
`), 0o644); err != nil {
		t.Fatal(err)
	}
	must(t, "haproxy", "-c", "-f", conf)
	startServer(t, "haproxy", "-db", "-f", conf)
	want := func(servers string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			found, err := haproxyServers(dir + "/stats.sock")
			if err == nil && found != servers {
				err = fmt.Errorf("HAProxy has %q, want %q", found, servers)
			}
			return err
		})
	}
	want("cluster UP 200, databases UP 200, agent UP 200, options UP 200, agent_options UP 200, bare UP 200")
	s.agents["web2"].Kill()
	want("cluster DOWN 503, databases UP 200, agent UP 200, options DOWN 503, agent_options UP 200, bare UP 200")
	s.agents["db1"].Kill()
	want("cluster DOWN 503, databases DOWN 503, agent UP 200, options DOWN 503, agent_options UP 200, bare UP 200")
	s.agents["db1"].Start()
	want("cluster DOWN 503, databases UP 200, agent UP 200, options DOWN 503, agent_options UP 200, bare UP 200")
	s.agents["web2"].Start()
	want("cluster UP 200, databases UP 200, agent UP 200, options UP 200, agent_options UP 200, bare UP 200")

	for query, line := range map[string]string{
		"?node=web1":                     "200 AWA OK - web1 online, ",
		"?node=WEB1&node=db1":            "200 AWA OK - 2 nodes online",
		"?exclude=db*":                   "200 AWA OK - 2 nodes online",
		"?w=2:&c=5:":                     "503 AWA CRITICAL - 0 offline, outside of the range 5: (3 nodes online)",
		"?node=nobody":                   "503 AWA UNKNOWN - the node list of web1 has no node nobody: ",
		"?health=LAST_MAJORITY=critical": "503 AWA CRITICAL - One more lost voter makes the node list read-only",
		"?critical=ten":                  `400 {"error":"critical: \"ten\" is not a range`,
		"?nodes=web1":                    `400 {"error":"\"nodes\" is not a parameter: use one of these check_awa flags`,
	} {
		resp, err := client.Get("http://10.0.0.1:25484/check" + query)
		testaid.NoError(t, err)
		b, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if text := fmt.Sprintf("%d %s", resp.StatusCode, b); err != nil || !strings.HasPrefix(text, line) {
			t.Errorf("/check%s: %s, %v, want %s", query, text, err, line)
		}
	}
	s.agents["web1"].Signal(syscall.SIGSTOP)
	testaid.Await(t, 30*time.Second, func() error {
		found, err := haproxyServers(dir + "/stats.sock")
		if err == nil && strings.Contains(found, "UP") {
			err = errors.New(found)
		}
		return err
	})
	s.agents["web1"].Signal(syscall.SIGCONT)
	want("cluster UP 200, databases UP 200, agent UP 200, options UP 200, agent_options UP 200, bare UP 200")
}

// haproxyServers reads how HAProxy sees its servers: name, status and the code of the check.
func haproxyServers(socket string) (string, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	fmt.Fprint(conn, "show stat\n")
	b, err := io.ReadAll(conn)
	if err != nil {
		return "", err
	}
	var all []string
	column := map[string]int{}
	for line := range strings.Lines(string(b)) {
		fields := strings.Split(strings.TrimSpace(line), ",")
		if strings.HasPrefix(line, "# ") {
			fields[0] = strings.TrimPrefix(fields[0], "# ")
			for i, name := range fields {
				column[name] = i
			}
			continue
		}
		if len(fields) > 10 && fields[column["svname"]] == "web1" {
			all = append(all, fmt.Sprintf("%s %s %s", fields[column["pxname"]], fields[column["status"]],
				fields[column["check_code"]]))
		}
	}
	return strings.Join(all, ", "), nil
}
