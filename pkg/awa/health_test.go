package awa

import "testing"

func TestHealthCode(t *testing.T) {
	for code, want := range map[HealthCode]struct {
		quiet    bool
		severity Severity
		of       string
	}{
		OtherCluster: {false, SeverityCritical, "n1 belongs to another cluster. If this lasts a minute, compare " +
			"awa-agent node list on both sides. Stop the wrong agent, move its data directory away and start it with join"},
		LastMajority: {true, SeverityOK, "n1 reports that one more lost voter blocks changes"},
		Isolated:     {true, SeverityOK, "n1 reaches no other agent: if they are running, check its network"},
		ClockSkew:    {true, SeverityOK, "the clocks of n1 and the agent asked differ: check NTP on both"},
		Behind:       {true, SeverityOK, "the node list of n1 lacks changes: if this lasts, check its log"},
		NoKey: {true, SeverityOK, "n1 has no key, so anyone can change the node list: run awa-agent key new, copy " +
			"the file to all servers and run systemctl reload awa-agent on each"},
		"LATER": {false, SeverityWarning, "n1 reports LATER: see the manual of its version"},
	} {
		if code.Quiet() != want.quiet || code.Severity() != want.severity {
			t.Errorf("%s: quiet is %t, its severity %v", code, code.Quiet(), code.Severity())
		}
		if got := code.Of("n1"); got != want.of {
			t.Errorf("%s: %s", code, got)
		}
	}
}

func TestNotJoined(t *testing.T) {
	for agent, want := range map[string]string{
		"":   "this agent has no node list yet: ask another agent, or wait until it has joined",
		"n1": "agent n1 has no node list yet: ask another agent, or wait until it has joined",
	} {
		if got := NotJoined(agent).Error(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
