package report_test

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden files again")

// results returns the cases that have golden files, by name.
func results(t *testing.T) map[string]report.Result {
	const strict = "unreachable-critical=50% behind-warning=1 behind-critical=100 skew-critical=600 rtt-warning=0.1 " +
		"rtt-critical=0.5 no-majority-state=critical "
	const lax = "critical=3 no-majority-state=ok skew-warning=~: unreachable-warning=~: "
	timed := func(st status, settings string) report.Result {
		r := judge(t, st, settings)
		r.Took = 12345 * time.Microsecond
		return r
	}
	failure := func(agent string, stage awa.Stage, why string) report.Failure {
		return report.Failure{Agent: agent, Err: &awa.PingError{Stage: stage, Err: errors.New(why)}}
	}
	refused := &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}
	ahead := func(n *node) { n.Skew = time.Duration(n.Node.ID+6999) * time.Millisecond }
	lagging := func(n *node) { n.Behind, n.Skew, n.SkewError = 2, -time.Hour, 600*time.Microsecond }
	inMaintenance := cluster(5).with(noRoute, 2).with(maintained, 2, 3)
	prod := cluster(3).with(refusing, 3)
	prod.ClusterName = "prod-eu"
	named := timed(prod, "")
	named.Asked = []string{"n1:25483", "n2:25483"}
	unlisted := report.Evaluate(awa.ClusterStatus(troubled()), report.Selection{Names: []string{"n1", "n99", "N98|"}},
		report.Rules{}, now)
	unlisted.Took = named.Took
	return map[string]report.Result{
		"all_well":            timed(cluster(12), ""),
		"one_offline":         timed(cluster(12).with(refusing, 3), ""),
		"one_offline_warning": timed(cluster(12).with(refusing, 3), "warning=0 critical=25%"),
		"thousand":            timed(cluster(1000).with(refusing, idRange(3, 2, 899)...), "warning=10% critical=25%"),
		"thousand_clocks":     timed(cluster(1000).withRange(2, 1000, ahead), "warning=10% critical=25%"),
		"hostile":             timed(hostile(), ""),
		"agentless":           timed(agentless(), ""),
		"websites":            timed(websites(), ""),
		"half_alive":          timed(halfAlive(), ""),
		"empty":               timed(cluster(0), ""),
		"named_cluster":       named,
		"one_node":            timed(cluster(1), ""),
		"one_node_offline":    timed(cluster(1).with(offline(awa.StageReply, "no answer in time"), 1), ""),
		"unusual_range":       timed(cluster(3), "critical=1:"),

		"maintenance": timed(inMaintenance, ""),
		"maintenance_and_offline": timed(inMaintenance.with(nameUnknown, 5).with(maintainedFor(-time.Hour), 4).
			with(refusing, 4), ""),
		"all_under_maintenance": timed(cluster(2).with(refusing, 2).with(maintained, 1, 2), "warning=10%"),

		"unreachable": timed(cluster(6).with(unreachable(3, "n4", "n5"), 2).with(lagging, 4), ""),
		"all_verdicts": timed(cluster(6).with(unreachable(1, "n4"), 2).with(both(refusing, asked(3)), 3).
			with(both(replacedBy("n4"), asked(1)), 5).with(both(unreachable(0, "n4"), maintained), 6), ""),
		"isolated":     timed(cluster(3).with(offline(awa.StageConnect, "network is unreachable"), 2, 3).isolated(), ""),
		"better_view":  withFailedAgent(report.ErrIsolated, judge(t, cluster(3), "")),
		"second_agent": withFailedAgent(errors.New("connect: connection refused"), judge(t, cluster(3), "")),

		"no_answer": report.NoAnswer([]report.Failure{{Agent: "127.0.0.1:25483", Err: refused},
			{Agent: "[2001:db8::7]:25483", Err: errors.New("this agent holds no list yet")}}, report.Critical, now),
		"key_refused": report.KeyRefused([]report.Failure{
			failure("127.0.0.1:25483", awa.StageTLS, awa.OtherKey+"0123abcd) than its caller (4567cdef)")}, now),
		"not_made": report.NoResult("-c: \"ten\" is not a range", now),

		"all_kinds":               timed(troubled(), strict),
		"all_kinds_but_dead":      timed(troubled(), strict+"exclude=n[234]"),
		"label":                   timed(troubled(), strict+"label=role=web"),
		"label_and_exclude":       timed(troubled(), strict+"label=role=web exclude=N?"),
		"nothing_selected":        timed(troubled(), strict+"node=n1 label=role=cache exclude=x|*"),
		"unknown_node":            unlisted,
		"two_nodes":               timed(troubled(), strict+"node=n1 node=N5"),
		"host_online":             timed(troubled(), strict+"node=N1"),
		"host_offline":            timed(troubled(), strict+"node=n2"),
		"host_mismatch":           timed(troubled(), strict+"node=n3"),
		"host_unreachable":        timed(troubled(), strict+"node=n4"),
		"host_behind":             timed(troubled(), strict+"node=n5"),
		"host_clock":              timed(troubled(), strict+"node=n7"),
		"host_slow":               timed(troubled(), strict+"node=n9"),
		"host_maintenance":        timed(troubled(), strict+"node=n10"),
		"host_maintenance_online": timed(troubled(), strict+"node=n11"),
		"clock_worse_than_dead":   judge(t, troubled(), "critical=3 skew-critical=60"),
		"unreachable_critical":    judge(t, troubled(), lax+"unreachable-critical=@1"),
		"unreachable_too_few":     judge(t, cluster(2), lax+"unreachable-critical=2:"),
	}
}

// troubled returns a status with labels and every kind of problem.
func troubled() status {
	st := cluster(12)
	for i, role := range []string{"db", "db", "db", "web", "web", "web", "web", "web", "web", "mail", "mail", "mail"} {
		st.Nodes[i].Node.Labels = map[string]string{"role": role, "host": "rack " + role, "label_host": "1"}
	}
	st = st.with(both(refusing, asked(3)), 2).with(both(replacedBy("n4"), asked(1)), 3).with(unreachable(1, "n5"), 4)
	st.Nodes[4].Behind, st.Nodes[5].Behind = 7, 2
	st.Nodes[6].Skew, st.Nodes[7].Skew = 7200*time.Millisecond, -time.Hour
	st.Nodes[8].RTT = 700 * time.Millisecond
	st.Nodes[10].Behind, st.Nodes[10].Skew, st.Nodes[10].RTT = 1000, 24*time.Hour, 900*time.Millisecond
	st.Nodes[11].Node.Name = "mail.example.com-with-a-long-name"
	return st.with(nameUnknown, 10).with(maintained, 10, 11)
}

// hostile returns a status full of invalid and dangerous texts, which no real agent sends.
func hostile() status {
	const nasty = "a|b;c'd\"e`f$(g)\\h<i>&j\nk\r\tl\x00\x1b[31m\u202ex\u2028\xff√ü漢"
	st := cluster(6).withRange(1, 6, offline(awa.StageConnect, nasty)).with(maintained, 6)
	st.Agent, st.Cluster, st.Leader = nasty+`\`, nasty, nasty
	st.Nodes[0].Node.Name = nasty
	st.Nodes[1].Node.Name, st.Nodes[1].Node.Host = `n\`, nasty+`\`
	st.Nodes[2].Node.Name = strings.Repeat("ü", 300)
	st.Nodes[2].Node.Host = strings.Repeat("h", 400)
	st.Nodes[2].Error = strings.Repeat("漢", 500)
	st.Nodes[3].Node.Name, st.Nodes[3].Node.Host, st.Nodes[3].Error, st.Nodes[3].Stage = "", "", "", ""
	st.Nodes[4].Verdict = "mis|match"
	st.Nodes[5].Verdict, st.Nodes[5].Error, st.Nodes[5].Stage = "", "", nasty
	st.Nodes[0].Node.Labels = map[string]string{"role": nasty, nasty: "x", "time": "y", "": "z"}
	st.Nodes = append(st.Nodes, cluster(1).Nodes...)
	st.Nodes[6].Node.Name, st.Nodes[6].Skew, st.Voters = "p|=1 '", 3*time.Hour, []string{nasty, `n\`, "p|=1 '"}
	return st
}

// writers has a function for each format and each optional output, by name.
var writers = func() map[string]func(io.Writer, report.Result) error {
	all := map[string]func(io.Writer, report.Result) error{
		"table_color":   func(w io.Writer, r report.Result) error { return report.Table(w, r, report.Options{Color: true}) },
		"node_perfdata": report.NodePerfdata,
	}
	for _, name := range report.FormatNames() {
		f, _ := report.ParseFormat(name)
		all[name] = func(w io.Writer, r report.Result) error { return f.Write(w, r, report.Options{}) }
	}
	return all
}()

func TestGolden(t *testing.T) {
	_, closed := io.Pipe()
	closed.Close()
	known := results(t)
	for name, r := range known {
		t.Run(name, func(t *testing.T) {
			for kind, out := range checkFormats(t, r) {
				got := fmt.Sprintf("exit code %d\n%s", r.State.ExitCode(), abridge(out))
				testaid.Golden(t, filepath.Join("testdata", name+"."+kind), got, *update)
				if err := writers[kind](closed, r); out != "" && !errors.Is(err, io.ErrClosedPipe) {
					t.Errorf("%s into a closed pipe: %v", kind, err)
				}
			}
		})
	}
	if files, _ := filepath.Glob("testdata/*.*"); len(files) != len(known)*len(writers) {
		t.Errorf("testdata has %d files for %d outputs", len(files), len(known)*len(writers))
	}
}

// abridge keeps golden files readable. It replaces a long output with its beginning and a checksum of the whole.
func abridge(s string) string {
	const most = 8 << 10
	if len(s) <= most {
		return s
	}
	return fmt.Sprintf("%s…\n%d lines and %d bytes in all, SHA-256 %x\n", s[:2000], strings.Count(s, "\n"), len(s),
		sha256.Sum256([]byte(s)))
}
