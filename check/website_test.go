package main

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A generated host is checked with --node, which only asks an agent.
func TestProcess_generatedHostOfWebsite(t *testing.T) {
	t.Parallel()
	plugins := t.TempDir()
	pinged := filepath.Join(plugins, "check_ping.ran")
	testaid.NoError(t, os.WriteFile(filepath.Join(plugins, "check_ping"), []byte("#!/bin/sh\n: >\"$0.ran\"\n"), 0o755))
	addr, accepted := listenSilently(t)
	host, port, err := awa.ParseAddr(addr, 0)
	testaid.NoError(t, err)
	st := cluster(3, 3)
	st.Voters = []string{"n1"}
	for i, status := range []int{200, 503} {
		n := &st.Nodes[1+i]
		n.Node.Host = host
		n.Node.Port = port
		n.Node = n.Node.WithTCP([]awa.Port{port}).WithWebsite(&awa.Website{URL: "http://" + addr + "/"})
		n.Web = &awa.WebResult{Status: status, ResponseMS: 85}
	}
	st.Nodes[2].Stage = awa.StageReply
	st.Nodes[2].Symptom = awa.CauseHTTPStatus
	st.Nodes[2].Error = "answers 503"
	agent := serve(t, statusAgent{st: st})

	wantHostCheck(t, plugins, []string{"-H", agent, "--ignore-planned", "-v", "--node", "n2"}, 0, "status 200 in 85 ms")
	wantHostCheck(t, plugins, []string{"-H", agent, "--ignore-planned", "-v", "--node", "n3"}, 2, "^AWA CRITICAL.* 503")

	if _, err := os.Stat(pinged); err == nil {
		t.Error("check_awa ran check_ping")
	}
	select {
	case <-accepted:
		t.Error("check_awa connected to the website")
	default:
	}
}
