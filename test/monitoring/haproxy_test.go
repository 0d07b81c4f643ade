//go:build system

package monitoring

import (
	"encoding/csv"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
)

// TestCheck_haproxy uses GET /check, with node selectors, as an HAProxy health check.
func TestCheck_haproxy(t *testing.T) {
	if !rig.OwnHost(t, "haproxy") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2 db1")
	conf := `
defaults
	mode http
	timeout connect 2s
	timeout client 5s
	timeout server 5s
frontend all
	bind 127.0.0.1:8080
	stats uri /stats
`
	checks := []string{"GET /check", "GET /check?label=role%3Ddb&unreachable-warning=~:", "GET /healthz",
		"/check", "/healthz", ""} // without a method, HAProxy sends OPTIONS
	for i, check := range checks {
		conf += fmt.Sprintf("backend b%d\n option httpchk %s\n", i, check) +
			" server web1 10.0.0.1:80 check addr 10.0.0.1 port 25484 inter 300ms fall 1 rise 1\n"
	}
	rig.Write(t, "/etc/haproxy.cfg", conf)
	rig.StartServer(t, exec.Command("haproxy", "-db", "-f", "/etc/haproxy.cfg"))
	const up, down = "UP 200", "DOWN 503"
	want := func(cluster, databases string) {
		t.Helper()
		rig.AwaitText(t, haproxyServers, rig.Exactly(strings.Join([]string{cluster, databases, up, cluster, up, up}, ", ")))
	}
	want(up, up)
	s["web2"].Kill()
	want(down, up)
	s["web1"].AwaitOutput("/check?exclude=web2&health=LAST_MAJORITY=critical",
		"^503 AWA CRITICAL - "+say.Of(awa.LastMajority).Headline(""))
	s["db1"].Kill()
	want(down, down)
	s["db1"].Start()
	want(down, up)
	s["web2"].Start()
	want(up, up)

	for query, line := range map[string]string{
		"?node=web1":          "AWA OK - web1 online, ",
		"?node=WEB1&node=db1": "AWA OK - 2 nodes online",
		"?exclude=db*":        "AWA OK - 2 nodes online",
		"?w=2:&c=5:":          "503 AWA CRITICAL - 0 nodes are offline, but your threshold 5: requires more (3 nodes online)",
		"?node=nobody":        "503 AWA UNKNOWN - nobody is not on the node list of web1: ",
		"?critical=ten":       `400 {"error":"critical: \"ten\" is not a range`,
		"?nodes=web1":         `400 {"error":"\"nodes\" is not a parameter: use one of these check_awa flags`,
	} {
		s["web1"].WantOutput("/check"+query, "^"+regexp.QuoteMeta(line))
	}
	s["web1"].Signal(syscall.SIGSTOP)
	rig.AwaitText(t, haproxyServers, "DOWN", "!UP")
	s["web1"].Signal(syscall.SIGCONT)
	want(up, up)
}

// haproxyServers returns how HAProxy sees web1 in each backend: the status and the code of the check.
func haproxyServers() string {
	stats := rig.ReadPage("http://127.0.0.1:8080/stats;csv")
	rows, _ := csv.NewReader(strings.NewReader(stats)).ReadAll() // none before it runs
	var all []string
	for _, row := range rows {
		if slices.Contains(row, "web1") {
			all = append(all, row[slices.Index(rows[0], "status")]+" "+row[slices.Index(rows[0], "check_code")])
		}
	}
	return strings.Join(all, ", ")
}
