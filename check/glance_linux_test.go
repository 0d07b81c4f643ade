package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// historian is a fetcher that counts the calls for a history. If err is context.DeadlineExceeded, they hang.
type historian struct {
	fake
	err   error
	calls atomic.Int32
}

func newHistorian(err error) *historian {
	st := cluster(3, 2)
	st.Nodes[2].Checks = []awa.CheckResult{{Name: "load", State: awa.CheckOK, Text: "LOAD OK"}}
	return &historian{agents: map[string]agent{"a:25483": answerAfter(0, st)}, err: err}
}

func (h *historian) NodeHistory(ctx context.Context, _, node string, _ int) (awa.NodeHistory, error) {
	h.calls.Add(1)
	if h.err == context.DeadlineExceeded {
		<-ctx.Done()
	}
	began := time.Date(2026, 11, 1, 12, 0, 0, 0, time.UTC)
	outage := awa.Outage{Kind: awa.OutageUnplanned, From: began, Lasted: awa.Seconds(time.Minute), Crashed: true}
	return awa.NodeHistory{Name: node, Begins: began, Outages: []awa.Outage{outage}}, h.err
}

// checkOnTerminal runs check with a terminal as its output, and returns its exit code and output.
func checkOnTerminal(t *testing.T, f fetcher, args string) (code int, stdout string) {
	t.Helper()
	master, slave := openTerminal(t)
	code = check(t.Context(), connectTo(f), strings.Fields("-H a --color never "+args), nil, slave, io.Discard)
	slave.Close()
	out, _ := io.ReadAll(master) // ends with EIO, as a terminal does
	return code, string(out)
}

func TestGlance(t *testing.T) {
	for name, test := range map[string]struct {
		args string
		err  error
		code int
		want string
	}{
		"outages":           {"--node N2", nil, 2, "1 min   Unplanned  unexpected reboot"},
		"checks":            {"--node n3", nil, 0, "load   OK     -      LOAD OK"},
		"after --wait":      {"--node n3 --wait 5 -o table", nil, 0, "Availability: "},
		"a released agent":  {"--node n2", errors.New("too old"), 2, "No history from n1: too old"},
		"a slow agent":      {"--node n3 -t 0.5", context.DeadlineExceeded, 0, "No history from n1: no answer in time"},
		"checks regardless": {"--node n3", errors.New("too old"), 0, "LOAD OK"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := checkOnTerminal(t, newHistorian(test.err), test.args)
			if code != test.code || !strings.Contains(out, test.want) {
				t.Errorf("exit code %d with\n%s", code, out)
			}
		})
	}
}

func TestGlance_otherOutputsMakeNoCall(t *testing.T) {
	h := newHistorian(nil)
	for _, args := range []string{"", "--node n2,n3", "--node nobody", "--exclude n[12]", "--node n3 --problems",
		"--node n3 -o nagios -v", "--node n3 -o json", "--node n3 -o influx", "--node n3 -o names"} {
		if _, out := checkOnTerminal(t, h, args); h.calls.Load() > 0 {
			t.Fatalf("%q on a terminal asks for the history:\n%s", args, out)
		}
	}
	for _, format := range []string{"nagios", "table"} {
		_, out, _ := checkWith(t, t.Context(), h, "-H", "a", "--node", "n3", "-v", "-o", format)
		if h.calls.Load() > 0 || strings.Contains(out, "LOAD OK") {
			t.Fatalf("%s in a pipe has more than the status:\n%s", format, out)
		}
	}
}
