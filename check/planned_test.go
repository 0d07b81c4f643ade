package main

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
)

// away returns a cluster of three in which n2 announced its stop some time ago.
func away(reason awa.StopReason, ago time.Duration) awa.ClusterStatus {
	return changed(registered(3, 3, 2), withGoodbye(2, reason, ago))
}

// starting returns a cluster of three in which a check of n2 is pending, with a text if it has failed so far.
func starting(text string) awa.ClusterStatus {
	st := changed(registered(3, 3), withCheck(2, awa.CheckPending))
	st.Nodes[1].Checks[0].Text = text
	return st
}

func TestIgnorePlanned(t *testing.T) {
	rebooting := away(awa.StopReboot, 14*time.Minute)
	pair := func(changes ...change) awa.ClusterStatus {
		st := changed(registered(2, 1, 1), append(changes, withCode(awa.NoMajority, ""))...)
		st.Agent = "n2"
		st.Isolated = true
		return st
	}
	onlyWatcherReboots := func(st *awa.ClusterStatus) {
		n := &st.Nodes[3]
		n.Verdict = awa.Unjudged
		n.Symptom = awa.CauseNoWatcher
		n.ReportedBy = []string{"n2"}
	}
	reboots := withGoodbye(2, awa.StopReboot, time.Minute)
	unwatched := changed(registered(4, 3, 2), reboots, withoutAgent(4, 0), onlyWatcherReboots)
	runAnswerTests(t, "--ignore-planned", map[string]answerTest{
		"a reboot":               {"", rebooting, 0, say.Rebooting.Headline("n2")},
		"a host check":           {"--node n2", rebooting, 0, say.Rebooting.Headline("n2")},
		"a restart":              {"", away(awa.StopRestart, 10*time.Second), 0, "n2"},
		"an overdue reboot":      {"", away(awa.StopReboot, 15*time.Minute), 2, "n2"},
		"an overdue restart":     {"", away(awa.StopRestart, 30*time.Second), 2, "n2"},
		"systemctl stop":         {"", away(awa.StopService, time.Second), 2, "n2"},
		"a power-off":            {"", away(awa.StopShutdown, time.Second), 2, "n2"},
		"a death meanwhile":      {"", changed(registered(5, 5, 2, 3), reboots), 2, "CRITICAL - " + say.Offline("n3")},
		"stopped is a warning":   {"--stopped-state warning", rebooting, 1, "n2"},
		"stopped is critical":    {"--stopped-state critical", rebooting, 2, "n2"},
		"the voter of a pair":    {"", pair(withGoodbye(1, awa.StopReboot, time.Minute)), 0, say.Rebooting.Headline("n1")},
		"a pair's voter is dead": {"-c 1", pair(), 1, "n1"},
		"a voter has left":       {"", pair(temporary(1), withGoodbye(1, awa.StopShutdown, time.Minute)), 1, "n1"},
		"the last majority": {"--health LAST_MAJORITY=warning",
			changed(away(awa.StopReboot, time.Minute), withCode(awa.LastMajority, "")), 0, "n2"},
		"a node that it watches": {"", unwatched, 0, "n4"},
		"a service is starting":  {"", starting("connection refused"), 0, "Checks pending on n2"},
		"a service has failed":   {"", changed(registered(3, 3), withCheck(2, awa.CheckCritical)), 2, "db"},
		"with a wait":            {"--wait 5", rebooting, 3, "bad --ignore-planned"},
	})
	runAnswerTests(t, "", map[string]answerTest{
		"a plain check":          {"", rebooting, 2, say.Rebooting.Headline("n2")},
		"a plain, unwatched one": {"--node n4", unwatched, 3, "n4"},
	})
}

func TestLastState_plannedWorkChangesNoState(t *testing.T) {
	rebooting := away(awa.StopReboot, time.Minute)
	runAnswerTests(t, "--node n2 --last-state", map[string]answerTest{
		"a host stays up":              {"up,hard", rebooting, 0, say.Rebooting.Headline("n2")},
		"a soft problem ends":          {"down,soft", rebooting, 0, say.Rebooting.Headline("n2")},
		"a warning stays":              {"warning,hard", rebooting, 1, say.Rebooting.Headline("n2")},
		"also before the first run":    {"critical,hard --checks critical", starting(""), 2, "pending"},
		"and while the check fails":    {"critical,hard --checks critical", starting("refused"), 2, "pending"},
		"until it has passed":          {"critical,hard --checks critical", registered(3, 3), 0, "n2 online"},
		"a host that is back is up":    {"down,hard", starting("refused"), 0, "n2 online"},
		"a wait ignores the old state": {"up,hard --wait 5", rebooting, 2, say.Rebooting.Headline("n2")},
	})
}
