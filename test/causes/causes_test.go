// Package causes triggers every cause and health code, and compares what all outputs say about it.
//
// testdata/causes.golden has the texts side by side. After you change any wording, run go test ./test/causes
// -update, and read the diff as an administrator would.
package causes

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"are-we-alive/agent/notify"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden file")

func TestCauses_eachHasAFailure(t *testing.T) {
	for _, cause := range diagnosis.Causes() {
		if !slices.ContainsFunc(failures(), func(f failure) bool { return f.cause == cause }) {
			t.Errorf("no failure has the cause %s", cause)
		}
	}
}

const (
	goldenFile = "testdata/causes.golden"
	// atOnce is how many failures run at a time. They mostly wait for timeouts, so -parallel would be too low a limit.
	atOnce = 24
	// Each attempt at a failure doubles the ping timeout, up to the last.
	firstTimeout, lastTimeout = 400 * time.Millisecond, 3200 * time.Millisecond
)

func TestCauses_allOutputsAgree(t *testing.T) {
	useNameServer(t)
	all := failures()
	sections := make([]string, len(all))
	var running errgroup.Group
	running.SetLimit(atOnce)
	for i, f := range all {
		running.Go(func() error {
			t.Run(string(f.cause), func(t *testing.T) { sections[i] = sectionOf(t, f) })
			return nil
		})
	}
	running.Wait()
	if !slices.Contains(sections, "") { // otherwise a failure has ended early, or -run has left it out
		testaid.Golden(t, goldenFile, strings.Join(sections, "\n"), *update)
	}
}

// sectionOf runs a failure until its outputs are those of the golden file, or with -update the same twice in a row.
// It reports the errors of the last attempt.
func sectionOf(t *testing.T, f failure) (text string) {
	golden, _ := os.ReadFile(goldenFile) // testaid.Golden reports the error
	var errors []string
	isKnown := false
	for timeout := firstTimeout; timeout <= lastTimeout; timeout *= 2 {
		before := text
		errors = try(t, func(t testing.TB) { text = normalize(run(t, f, timeout)) })
		isKnown = strings.Contains(string(golden)+"\n== ", text+"\n== ")
		if len(errors) == 0 && (isKnown || *update && text == before) {
			break
		}
		t.Logf("with a ping timeout of %v, the outputs are not as expected: %q", timeout, errors)
	}
	for _, err := range errors {
		t.Error(err)
	}
	if len(errors) == 0 && !isKnown && !*update {
		t.Errorf("%s lacks this section:\n%s", goldenFile, text)
	}
	return text
}

// run triggers a failure in a new cluster, repairs it, and returns its section of the golden file.
func run(t testing.TB, f failure, pingTimeout time.Duration) string {
	if f.nodes == nil {
		f.nodes = []string{"web1", "db1", "web2"}
	}
	lasts := cmp.Or(f.lasts, time.Minute)
	// The clocks begin in the past, so that they show the real time when doctor compares them with its own.
	o := newObserver(newCluster(t, pingTimeout, -lasts, f.nodes...))
	o.sweep()
	if len(o.findings) > 0 {
		t.Fatalf("before the failure, the causes are %v", causesOf(o.findings))
	}
	f.begin(o)
	o.sweep()
	o.advance(lasts)
	o.sweep()
	o.sweep()

	st := o.status()
	s := &section{t: t, finding: findingWith(t, st, o.now(), f.cause)}
	fmt.Fprintf(&s.text, "== %s: %s\n", f.cause, f.story)
	hasAlarm := slices.ContainsFunc(o.findings, isAlarm)
	var alarm notify.Message
	if hasAlarm {
		alarm = o.send()
	}
	s.addCheckAwa(o, st)
	s.addPage(o, st)
	s.addRecords(o)
	s.addDoctor(o, f.doctor)
	s.addReleased(st, o.now(), f.released)
	if isAlarm(s.finding) {
		s.addAlarm(alarm)
	}
	if isAlarm(s.finding) && f.cause != diagnosis.Crashed { // people are told of a crash once, and of no end
		o.repair()
		if s.finding.Code == awa.PacketLoss {
			o.measureNoLoss()
		}
		end := o.send()
		s.add("its end", end.Title+"\n"+end.Body)
	}
	return s.text.String()
}

// findingWith returns the finding that has a cause. Unless it is a health code, it must be the worst finding.
func findingWith(t testing.TB, st awa.ClusterStatus, now time.Time, cause diagnosis.Cause) diagnosis.Finding {
	all := diagnosis.Group(diagnosis.Diagnose(st, now), st.Nodes)
	i := slices.IndexFunc(all, func(f diagnosis.Finding) bool { return f.Cause == cause })
	if i < 0 || i > 0 && !all[i].IsHealthCode() {
		t.Fatalf("the causes are %v, want %s", causesOf(all), cause)
	}
	return all[i]
}

func causesOf(findings []diagnosis.Finding) (all []diagnosis.Cause) {
	for _, f := range findings {
		all = append(all, f.Cause)
	}
	return all
}
