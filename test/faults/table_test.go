//go:build system && !only

package faults

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// row is one line of the truth table.
type row struct {
	name   string
	breaks func(*cluster)
	expect []expect
	// within is the deadline from the fault until check_awa reports it, including its startup.
	within time.Duration
	// quiet lists the agents that must not log any node as not online, from the start of the fault to
	// the end of the row.
	quiet []int
	mend  func(*cluster)
}

// expect is what check_awa must report for a fault.
type expect struct {
	ask   []int // the agents to query, by number; the first to answer is used
	nodes []node
	// alarm is the exit code: 0 OK, 1 WARNING, 2 CRITICAL.
	alarm    int
	says     string // a part of the plugin's text
	view     string // the agent whose view it is; "" for the first one asked
	isolated bool   // that agent reaches no other
	args     []string
	count    int      // of nodes, 5 when 0
	health   []string // the codes that count, exactly; nil for any
	also     []string // substrings of the health codes' text
	times    int      // how many times in a row it must be reported; 0 means once
	quick    bool     // the check takes no longer than a node that answers
	more     func(answer) error
}

// node is what check_awa must report for a node. Nodes that an expect doesn't name must be online.
type node struct {
	name    string
	verdict string
	stage   string // "" for any
	error   string // a part of the reason
	more    func(nodeAnswer) error
}

// TestTable injects one fault after another into five healthy hosts, and repairs each.
func TestTable(t *testing.T) {
	t.Parallel()
	playAll(t, "The truth table", rows())
}

// playAll runs the rows on a new set of hosts.
func playAll(t *testing.T, title string, rows []row) {
	t.Helper()
	c := newCluster(t)
	c.spare = c.net.addHost("h6", 6)
	var report strings.Builder
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) { report.WriteString(c.play(t, r)) })
	}
	fmt.Printf("\n%s; times in seconds.\n%-58s %-34s %6s %6s %6s\n%s\n",
		title, "what happens", "asked: verdict", "known", "check", "mended", report.String())
}

// play injects a row's fault, checks the answers, and repairs it. It returns the row with its
// measurements: the time until check_awa reported the fault, that check's duration, and the time
// from the repair until all nodes are online everywhere.
func (c *cluster) play(t *testing.T, r row) string {
	whole := c.t
	c.reportTo(t)
	defer c.reportTo(whole)
	for _, a := range c.agents {
		c.awaitAll(a) // even if the previous row failed
	}
	for _, e := range r.expect {
		if slices.ContainsFunc(e.nodes, func(n node) bool { return n.verdict != "online" }) {
			c.awaitPromptAnswers(e.ask)
		}
	}
	mended := false
	mend := func() {
		if !mended {
			mended = true
			r.mend(c)
		}
	}
	defer mend() // even if the row fails

	r.breaks(c)
	broken := time.Now()
	swept := broken.Add(testaid.Stretch(3 * time.Second)) // the end of a sweep that began while the row restarted an agent
	from := map[int]int{}
	for _, number := range r.quiet {
		from[number] = c.n(number).log.len()
	}
	var lines []string
	for i, e := range r.expect {
		if i > 0 {
			broken = time.Now() // each queried agent gets its own deadline
		}
		took, err := c.awaitExpected(e, broken, r.within)
		known := time.Since(broken)
		if err != nil {
			t.Errorf("%s: after %.3f s: %v", r.name, known.Seconds(), err)
		}
		lines = append(lines, fmt.Sprintf("%-34s %6.3f %6.3f", e, known.Seconds(), took.Seconds()))
	}
	mend()
	begin := time.Now()
	for _, a := range c.agents {
		c.awaitAll(a)
	}
	back := time.Since(begin)
	for _, number := range r.quiet {
		for _, s := range c.n(number).log.sightings(from[number]) {
			// A restarted agent listens before it answers. While it is down, a name with a silent address refuses nothing.
			isStarting := s.Error == awa.Refused || s.Stage != string(awa.StageConnect)
			wasDown := s.Stopped != "" && s.SeenBy == ""
			if (isStarting || wasDown) && s.Time.Before(swept) {
				continue
			}
			t.Errorf("%s: a false alarm in the log of n%d: %+v", r.name, number, s)
		}
	}

	name, word := r.name, ""
	if t.Failed() {
		word = "  FAILED"
	}
	var out strings.Builder
	for i, line := range lines {
		fmt.Fprintf(&out, "%-58s %s", name, line)
		if name = ""; i == 0 {
			fmt.Fprintf(&out, " %6.3f%s", back.Seconds(), word)
		}
		out.WriteString("\n")
	}
	return out.String()
}

// awaitPromptAnswers runs checks until the given agents have forgotten all late answers, such as those of a node that an
// earlier row froze or restarted. They look like packet loss, which excuses a node's silence for verdict.LossGrace.
func (c *cluster) awaitPromptAnswers(numbers []int) {
	c.t.Helper()
	const remembered = 16
	isLate := func(n nodeAnswer) bool { return n.AnswerTime >= verdict.ResendDelay.Seconds() }
	for _, number := range numbers {
		if number > len(c.agents) { // the row has yet to start it
			continue
		}
		testaid.Await(c.t, time.Minute, func() error {
			for range remembered {
				if nodes := c.ask(c.n(number)).Nodes; slices.ContainsFunc(nodes, isLate) {
					return fmt.Errorf("n%d still gets late answers: %+v", number, nodes)
				}
			}
			return nil
		})
	}
}

// reportTo directs failures to the given test.
func (c *cluster) reportTo(t *testing.T) {
	c.t, c.net.t = t, t
	for _, h := range append(c.hosts(), c.net.bridge) {
		h.t = t
	}
}

// awaitExpected polls check_awa until it meets the expectation or the deadline passes. It returns how long
// the last check took.
func (c *cluster) awaitExpected(e expect, since time.Time, within time.Duration) (time.Duration, error) {
	asked := make([]*agent, len(e.ask))
	for i, number := range e.ask {
		asked[i] = c.n(number)
	}
	for right := 0; ; {
		got := c.askWith(e.args, asked...)
		late := time.Since(since) > testaid.Stretch(within)
		err := e.check(got, asked[0].name)
		if right++; err == nil && right < e.times {
			continue
		}
		if err != nil && e.times > 0 {
			return got.took, err
		}
		if err == nil && late {
			err = fmt.Errorf("right, but it took more than %v", within)
		}
		if err == nil || late {
			return got.took, err
		}
		<-time.After(time.Since(since) / 50) // leaves the processors to other tests
	}
}

// check compares what check_awa said with the truth.
func (e expect) check(got answer, first string) error {
	view := e.view
	if view == "" {
		view = first
	}
	switch {
	case got.Agent != view:
		return fmt.Errorf("it is the view of %q, not of %q: %s", got.Agent, view, got.Text)
	case got.State != e.alarm:
		return fmt.Errorf("the exit code is %d, not %d: %s", got.State, e.alarm, got.Text)
	case !strings.Contains(got.Text, e.says):
		return fmt.Errorf("%q doesn't say %q", got.Text, e.says)
	case got.Isolated != e.isolated:
		return fmt.Errorf("isolated is %v: %s", got.Isolated, got.Text)
	case len(got.Nodes) != cmp.Or(e.count, 5):
		return fmt.Errorf("it names %d nodes: %s", len(got.Nodes), got.Text)
	case e.quick && got.took > testaid.Stretch(slack):
		return fmt.Errorf("it took %v: %s", got.took, got.Text)
	}
	for _, part := range e.also {
		if !strings.Contains(got.codes(), part) {
			return fmt.Errorf("%q doesn't say %q", got.codes(), part)
		}
	}
	var codes []string
	for _, h := range got.Health {
		if h.State > 0 && !slices.Contains(codes, h.Code) {
			codes = append(codes, h.Code)
		}
	}
	if e.health != nil && !slices.Equal(codes, e.health) {
		return fmt.Errorf("the health codes are %v, not %v: %s", codes, e.health, got.Text)
	}
	if e.more != nil {
		if err := e.more(got); err != nil {
			return err
		}
	}
	for _, want := range e.nodes {
		if !slices.ContainsFunc(got.Nodes, func(n nodeAnswer) bool { return n.Name == want.name }) {
			return fmt.Errorf("it names no %s: %s", want.name, got.Text)
		}
	}
	for _, n := range got.Nodes {
		want := node{name: n.Name, verdict: "online"}
		if i := slices.IndexFunc(e.nodes, func(w node) bool { return w.name == n.Name }); i >= 0 {
			want = e.nodes[i]
		}
		if err := want.check(n); err != nil {
			return err
		}
	}
	return nil
}

func (want node) check(n nodeAnswer) error {
	switch {
	case n.Verdict != want.verdict,
		want.stage != "" && n.Stage != want.stage,
		!strings.Contains(n.Error, want.error):
		return fmt.Errorf("%s is %s (%s: %s), not %s (%s: …%s…)", n.Name, n.Verdict, n.Stage, n.Error, want.verdict,
			want.stage, want.error)
	case want.more != nil:
		return want.more(n)
	}
	return nil
}

// String is the expectation in a few words: "n1: n3 offline".
func (e expect) String() string {
	var asked, words []string
	for _, number := range e.ask {
		asked = append(asked, fmt.Sprintf("n%d", number))
	}
	for _, n := range e.nodes {
		if n.verdict != "online" {
			words = append(words, n.name+" "+n.verdict)
		}
	}
	switch {
	case e.isolated:
		words = []string{"isolated"}
	case len(words) == 0:
		words = []string{"all online"}
	case len(words) > 2:
		words = []string{fmt.Sprintf("%d not online", len(words))}
	}
	return strings.Join(asked, ",") + ": " + strings.Join(words, ", ")
}
