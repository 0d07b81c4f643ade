package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// fakePing replaces check_ping. Addresses that end in 1 or 3 answer, and the ping of 10.0.0.8 hangs.
const fakePing = `#!/bin/sh
case $2 in
*[13]) echo "PING OK - $2|rta=1ms" ;;
10.0.0.8) sleep 600 ;;
*) echo "PING CRITICAL - $2"; exit 2 ;;
esac
`

// mixedCluster has a node in each status. n2 and n3 are offline, n7 has its full name, and n8 is at a
// DNS name.
func mixedCluster() awa.ClusterStatus {
	st := cluster(9, 2, 3, 4, 5)
	st.Voters = []string{"n1"}
	st.Nodes[3].Node.Maintenance = "2099-01-01T00:00:00Z"
	st.Nodes[4].Verdict = awa.Unreachable
	st.Nodes[4].SeenBy = []string{"n7"}
	st.Nodes[5].Verdict = awa.Unjudged
	st.Nodes[5].Symptom = awa.CauseCantPing
	st.Nodes[6].Node.Name = "n7.a.test"
	st.Nodes[7].Node.Host = "localhost"
	st.Nodes[8].Checks = []awa.CheckResult{{Name: "db", State: awa.CheckCritical}}
	return st
}

// cutOffAgent is the status of an agent that gets no answer from the two others.
func cutOffAgent() awa.ClusterStatus {
	st := registered(3, 3, 2, 3)
	st.Isolated = true
	for i := range st.Nodes[1:] {
		st.Nodes[1+i].Symptom = awa.CauseNoAnswer
		st.Nodes[1+i].Error = "no answer within 1s"
		st.Nodes[1+i].Asked = 0
	}
	return st
}

func TestProcess_existingHost(t *testing.T) {
	t.Parallel()
	plugins := t.TempDir()
	testaid.NoError(t, os.WriteFile(filepath.Join(plugins, "check_ping"), []byte(fakePing), 0o755))
	agent := "-H " + serve(t, statusAgent{st: mixedCluster()}) + " "
	cutOff := "-H " + serve(t, statusAgent{st: cutOffAgent()}) + " "
	silent, _ := listenSilently(t)
	noKey := agent + "-k " + plugins + "/missing.key "
	const host, service, pause = "--as host --for ", "--as service --for ", "--as pause --for "
	for name, c := range map[string]struct {
		args string
		code int
		out  string
	}{
		"same name":       {agent + host + "N2", 2, "n2 is offline: server up, agent not running"},
		"full host":       {agent + host + "N2.a.test --address 10.0.0.2", 2, "n2 is offline"},
		"full node":       {agent + host + "n7 --address 10.0.0.7", 0, "n7.a.test online"},
		"second address":  {agent + host + "n7 --address 10.0.1.7 --address 10.0.0.7", 0, "n7.a.test online"},
		"node at a name":  {agent + host + "n8.a.test --address 127.0.0.1", 0, "n8 online"},
		"given node":      {agent + host + "www --node n2", 2, "n2 is offline"},
		"another server":  {agent + host + "n1.b.test --address 10.0.1.2", 2, "PING CRITICAL.*the node n1 is at 10.0.0.1"},
		"another domain":  {agent + host + "n7.b.test --address 10.0.0.7", 2, "PING CRITICAL"},
		"no node":         {agent + host + "x --address fd00::1", 0, `PING OK - fd00::1 .*x is not a node\) \| rta=1ms\n$`},
		"no address":      {agent + host + "x1", 0, "PING OK - x1 "},
		"not checked":     {agent + host + "n6 --address 10.0.1.1", 0, "PING OK .*ping only.*n6"},
		"maintenance":     {agent + host + "n4", 0, "maintenance"},
		"DOWN before it":  {agent + host + "n4 --last-state DOWN,HARD", 2, "n4 is offline"},
		"check fails":     {agent + host + "n9", 1, "db check"},
		"service, check":  {agent + service + "n9 --checks critical", 2, "db check"},
		"cut off, alive":  {cutOff + host + "n3", 0, "PING OK .*may be cut off"},
		"cut off, dead":   {cutOff + host + "n2", 2, "^AWA CRITICAL - n2 is offline"},
		"cluster, cut":    {cutOff + "--as cluster", 1, "may be cut off"},
		"no key, alive":   {noKey + host + "n1", 0, "PING OK .*the agents cannot be asked: key file"},
		"no key, dead":    {noKey + host + "n2", 2, "PING CRITICAL"},
		"bad agent":       {"-H a:b " + host + "n1", 0, "PING OK .*cannot be asked"},
		"silent agent":    {"-t 4 -H " + silent + " " + host + "n1", 0, "PING OK .*no answer"},
		"ping hangs":      {agent + "-t 1 " + host + "x --address 10.0.0.8", 2, "ping in time"},
		"service warns":   {agent + service + "n5", 1, "n5"},
		"service, dead":   {agent + service + "n2", 0, "unchanged.*n2 is offline"},
		"service stays":   {noKey + service + "n1 --last-state WARNING,HARD", 1, "unchanged"},
		"service, no key": {noKey + service + "n1", 0, "unchanged"},
		"service, none":   {agent + service + "x --last-state WARNING,HARD", 0, "x is not a node"},
		"pause, planned":  {agent + pause + "n4", 1, "planned=1"},
		"pause, cut off":  {agent + pause + "n5", 1, "planned=0"},
		"pause, pingable": {agent + pause + "n3", 0, "no pause"},
		"pause, online":   {agent + pause + "n9", 0, "no pause"},
		"pause, no key":   {noKey + pause + "n4", 0, "no pause"},
		"cluster":         {agent + "--as cluster", 0, "the agent n1 answers"},
		"cluster, no key": {noKey + "--as cluster", 3, "key file"},
		"no role":         {agent + "--for n1", 3, "bad --as"},
		"no name":         {agent + "--as host", 3, "add --for NAME"},
		"another format":  {agent + host + "n1 -o influx", 3, "leave out"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := command(t, strings.Fields(c.args)...)
			cmd.Args[0] = filepath.Join(plugins, "check_awa")
			out, err := cmd.Output()
			if code := exitCode(t, err); code != c.code || !regexp.MustCompile(c.out).Match(out) {
				t.Errorf("check_awa %s exits with %d, want %d and %q: %s", c.args, code, c.code, c.out, out)
			}
		})
	}
}

func TestProcess_hostIsNotUpWithoutPingPlugin(t *testing.T) {
	t.Parallel()
	agent := serve(t, statusAgent{st: cluster(1)})
	out, err := command(t, "-H", agent, "--as", "host", "--for", "localhost").Output()
	if code := exitCode(t, err); code != 3 || !strings.Contains(string(out), "install check_ping") {
		t.Errorf("check_awa exits with %d, want 3 and the remedy: %s", code, out)
	}
}
