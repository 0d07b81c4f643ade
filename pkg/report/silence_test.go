package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

const raid awa.HealthCode = "CHECK:raid"

// silenced silences a problem as the node has it now.
func silenced(code awa.HealthCode, d time.Duration) func(*node) {
	return func(n *node) {
		s := diagnosis.NewSilence(n, code, now.Add(d).Truncate(time.Second), "disk ordered")
		n.Node = n.Node.WithSilences([]awa.Silence{s})
	}
}

func raidIs(state awa.CheckState) func(*node) {
	return func(n *node) { n.Checks = []awa.CheckResult{{Name: "raid", State: state, Text: "md0"}} }
}

func full(text string) func(*node) {
	return func(n *node) { n.Disks = map[awa.HealthCode]string{awa.FileSystemFull: text} }
}

func TestSilence_hidesOnlyWhatItNames(t *testing.T) {
	raidOff, fullOff := silenced(raid, time.Hour), silenced(awa.FileSystemFull, time.Hour)
	const logs, tmp, home = "/var/log is full", "/tmp is full", "/home is full"
	for name, test := range map[string]struct {
		steps []func(*node)
		want  report.State
	}{
		"the same state": {[]func(*node){raidIs(awa.CheckWarning), raidOff}, report.OK},
		"a milder state": {[]func(*node){raidIs(awa.CheckCritical), raidOff, raidIs(awa.CheckUnknown)}, report.OK},
		"a worse state":  {[]func(*node){raidIs(awa.CheckWarning), raidOff, raidIs(awa.CheckCritical)}, report.Critical},
		"in advance":     {[]func(*node){raidIs(awa.CheckOK), raidOff, raidIs(awa.CheckCritical)}, report.OK},
		"pending":        {[]func(*node){raidIs(awa.CheckCritical), raidOff, raidIs(awa.CheckPending)}, report.OK},
		"flapping": {[]func(*node){flappingCheck,
			func(n *node) { silenced(n.Checks[0].Code(), time.Hour)(n) }}, report.OK},
		"expired": {[]func(*node){raidIs(awa.CheckCritical), silenced(raid, -time.Second)}, report.Critical},
		"another check": {[]func(*node){raidIs(awa.CheckCritical), raidOff,
			checked("web", awa.CheckWarning, "")}, report.Warning},
		"a death":         {[]func(*node){raidIs(awa.CheckCritical), raidOff, verdict(awa.Offline)}, report.Critical},
		"the same volume": {[]func(*node){full(logs), fullOff}, report.OK},
		"fewer volumes": {[]func(*node){full(logs + ", " + tmp + ", " + home), fullOff,
			full(logs + ", " + home)}, report.OK},
		"a second volume":     {[]func(*node){full(logs), fullOff, full(logs + ", " + tmp)}, report.Warning},
		"a shorter name":      {[]func(*node){full(logs), fullOff, full("/log is full")}, report.Warning},
		"packet loss":         {[]func(*node){lossyLink(16), silenced(awa.PacketLoss, time.Hour)}, report.OK},
		"a code of an outage": {[]func(*node){crashed(time.Minute), silenced(awa.UnexpectedReboot, time.Hour)}, report.Warning},
	} {
		t.Run(name, func(t *testing.T) {
			st := agents(3)
			for _, step := range test.steps {
				st = st.with(step, 2)
			}
			r := judge(t, st, "")
			if row := r.Rows(report.Order{}, true); r.State != test.want || (len(row) == 0) != (test.want == report.OK) {
				t.Errorf("the check is %v with %d problem rows: %s; want %v", r.State, len(row), r.Text(), test.want)
			}
		})
	}
}

// withSilencedLoss silences the packet loss of a node as the command does.
func (st status) withSilencedLoss(id uint64) status {
	findings := diagnosis.Diagnose(awa.ClusterStatus(st), now)
	return st.with(func(n *node) {
		s := diagnosis.FitSilence(diagnosis.NewSilence(n, awa.PacketLoss, now.Add(time.Hour), ""), n, findings)
		n.Node = n.Node.WithSilences([]awa.Silence{s})
	}, id)
}

func TestSilence_lossCountsAgainOnceItIsCritical(t *testing.T) {
	path := func(percent float64) func(*node) { return lossyPaths(percent, "n3") }
	for name, test := range map[string]struct {
		before, after func(*node) // of n2
		silenced      uint64
		want          report.State
	}{
		"a link gets critical":        {lossyLink(4), lossyLink(22), 2, report.Critical},
		"a link gets somewhat worse":  {lossyLink(4), lossyLink(14), 2, report.OK},
		"a link was critical":         {lossyLink(16), lossyLink(40), 2, report.OK},
		"unblamed loss gets critical": {measured(3), measured(22), 2, report.Critical},
		"in advance":                  {measured(0.3), lossyLink(22), 2, report.OK},
		"a path gets critical":        {path(8), path(22), 2, report.Critical},
		"silenced at its other end":   {path(8), path(22), 3, report.Critical},
		"a path was critical":         {path(22), path(22), 3, report.OK},
		"critical, under maintenance": {lossyLink(4), both(lossyLink(22), maintained), 2, report.OK},
	} {
		t.Run(name, func(t *testing.T) {
			st := agents(3).with(test.before, 2).withSilencedLoss(test.silenced).with(test.after, 2)
			if r := judge(t, st, "loss-warning=2 loss-critical=15"); r.State != test.want {
				t.Errorf("the check is %v: %s; want %v", r.State, r.Text(), test.want)
			}
			if r := judge(t, st, "loss-warning=2"); r.State != report.OK {
				t.Errorf("without a critical threshold, the check says %s, want OK", r.Text())
			}
			for _, id := range []uint64{2, 3} { // the advice names one end
				st := st.withSilencedLoss(id)
				isConcerned := id == 2 || len(st.Nodes[1].Loss.Paths) > 0
				if r := judge(t, st, "loss-critical=15"); isConcerned && r.State != report.OK {
					t.Errorf("silenced again on n%d, the check says %s, want OK", id, r.Text())
				}
			}
		})
	}
}

func TestSilence_staysVisible(t *testing.T) {
	st := agents(3).with(both(raidIs(awa.CheckWarning), silenced(raid, time.Hour)), 2).
		with(both(full("/tmp is full"), silenced(awa.FileSystemFull, time.Hour)), 3)
	r := judge(t, st, "")
	assertMatch(t, r.Text(), "3 nodes online. raid is silenced on n2 until 19:00: disk ordered. "+
		"FILESYSTEM_FULL is silenced on n3 until 19:00: disk ordered")
	assertMatch(t, judge(t, st, "node=n1").Text(), "n1 online, 0.2 ms")
	assertMatch(t, render(t, "table", r, report.Options{Verbose: 1}),
		"…raid (warning) silenced until 19:00: disk ordered, raid: md0\n"+
			"…FILESYSTEM_FULL (/tmp is full) silenced until 19:00…")
	assertMatch(t, render(t, "json", r, report.Options{}), `…"code":"FILESYSTEM_FULL","agent":"n3","state":0,…"silenced":true…`+
		`"silenced":[{"code":"CHECK:raid","until":"2026-11-23T19:00:00Z","reason":"disk ordered","state":"warning"}]…`)
	const fields = `silenced_until=1795460400i,silence_reason="disk ordered"`
	assertMatch(t, render(t, "influx", r, report.Options{}),
		"…awa_health,…state=0i,…"+fields+"…silenced=1i…awa_check,…"+fields+"…")
}

func TestSilence_isOfferedUnlessTheListIsReadOnly(t *testing.T) {
	const command = "awa-agent node maintain n1 --only raid --for 1d"
	st := agents(3).with(raidIs(awa.CheckCritical), 1)
	for isReadOnly, st := range map[bool]status{false: st, true: st.with(verdict(awa.Offline), 2, 3)} {
		r := judge(t, st, "")
		for _, format := range []string{"nagios", "table", "json"} {
			if got := render(t, format, r, report.Options{Verbose: 1}); strings.Contains(got, command) == isReadOnly {
				t.Errorf("the list is read-only: %t, and the format %s has\n%s", isReadOnly, format, got)
			}
		}
	}
}

func TestSilence_doesNotMakeAServerReady(t *testing.T) {
	rules, _, err := report.Settings{Ready: true}.Parse()
	testaid.NoError(t, err)
	st := agents(3).with(both(raidIs(awa.CheckCritical), silenced(raid, time.Hour)), 1)
	if r := report.Ready(awa.ClusterStatus(st), report.Selection{}, rules, now, now); r.State != report.Critical {
		t.Errorf("--ready says %s, want CRITICAL", r.Text())
	}
}
