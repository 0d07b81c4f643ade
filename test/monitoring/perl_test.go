//go:build system

package monitoring

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

// envSeed is the environment variable that seeds the generated cases.
const envSeed = "AWA_TEST_SEED"

// perlCases is how many cases each test generates.
const perlCases = 600

// newGenerator returns a generator seeded from envSeed, or with a fixed seed.
func newGenerator(t *testing.T) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv(envSeed), "1"), 10, 64)
	testaid.NoError(t, err)
	t.Logf("the seed is %d (%s sets another one)", seed, envSeed)
	return rand.New(rand.NewPCG(seed, 0))
}

// perlQuestion is an input line for monitoring_plugin.pl. Nil fields are omitted.
type perlQuestion struct {
	Range    *string  `json:"range,omitempty"`
	Perfdata *string  `json:"perfdata,omitempty"`
	Values   []string `json:"values,omitempty"`
}

// perlAnswer is an output line of monitoring_plugin.pl.
type perlAnswer struct {
	Taken    bool
	Alerts   []bool
	Perfdata []perfValue
}

// perfValue is one perfdata value with its unit and limits, as text. Missing fields are "".
type perfValue struct{ Label, Value, UOM, Warning, Critical, Min, Max string }

// askPerl sends all questions to Perl's Monitoring::Plugin, in one process.
func askPerl(t *testing.T, questions []perlQuestion) []perlAnswer {
	t.Helper()
	if out, err := exec.Command("perl", "-MMonitoring::Plugin", "-e", "1").CombinedOutput(); err != nil {
		testaid.Skip(t, "Perl's Monitoring::Plugin (Debian's libmonitoring-plugin-perl) can't be used: ", err, " ",
			string(out))
	}
	var in bytes.Buffer
	write := json.NewEncoder(&in)
	for _, q := range questions {
		testaid.NoError(t, write.Encode(q))
	}
	cmd := exec.CommandContext(t.Context(), "perl", "monitoring_plugin.pl")
	cmd.Stdin, cmd.Stderr = &in, os.Stderr
	out, err := cmd.Output()
	testaid.NoError(t, err)
	answers := make([]perlAnswer, len(questions))
	read := json.NewDecoder(bytes.NewReader(out))
	for i := range answers {
		if err := read.Decode(&answers[i]); err != nil {
			t.Fatalf("answer %d of %d: %v", i+1, len(answers), err)
		}
	}
	if read.More() {
		t.Fatal("Perl gave more answers than it was asked for")
	}
	return answers
}

// pick returns a random argument.
func pick[T any](r *rand.Rand, some ...T) T { return some[r.IntN(len(some))] }

// generatedBound generates a range bound as a user might write it, with at most six decimals, the precision
// of our ranges.
func generatedBound(r *rand.Rand) string {
	n := r.IntN(pick(r, 3, 30, 2000))
	s := strconv.Itoa(n)
	switch r.IntN(6) {
	case 0:
		s += "." + pick(r, "0", "5", "25", "125", "000001", "999999", strconv.Itoa(r.IntN(1e6)))
	case 1:
		s = pick(r, "0"+s, s+".", "."+s)
	}
	return pick(r, "", "", "", "-", "+") + s
}

// generatedRange generates a range in any form that the guidelines allow, or occasionally an invalid one.
func generatedRange(r *rand.Rand) string {
	number := func() string {
		if r.IntN(40) == 0 {
			return pick(r, "", "~", "x", "-", "+-1", "1e3", "1.2.3", "..1", "5-3", "0x10", "1_000", "inf", "nan", "1,5",
				"1000000001")
		}
		return generatedBound(r)
	}
	at := pick(r, "", "", "@")
	if r.IntN(100) == 0 {
		at = "@@"
	}
	lo, hi := number(), number()
	if r.IntN(3) > 0 && parseOrZero(lo) > parseOrZero(hi) {
		lo, hi = hi, lo // most are in order
	}
	s := at + pick(r, hi, lo+":", ":"+hi, "~:"+hi, lo+":"+hi, lo+":"+hi)
	if r.IntN(50) == 0 {
		s = pick(r, "", ":", "@", "~", "~:", "@:", "@~:", "~5", "~5:10", "10:~", "~:~", " "+s, s+" ", s+":"+hi,
			strings.Repeat("1", 41))
	}
	return s
}

// parseOrZero parses a number, and returns 0 if it is invalid.
func parseOrZero(s string) float64 {
	v, err := strconv.ParseFloat(s, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0
	}
	return v
}

// valuesAround generates values to test a range with: its bounds, their neighbors, and some others.
func valuesAround(r *rand.Rand, spec string) []float64 {
	values := []float64{0, 1, -1, float64(r.IntN(2000)), r.Float64() * 100, -r.Float64() * 100, 1e9, -1e9}
	for s := range strings.SplitSeq(strings.TrimPrefix(spec, "@"), ":") {
		b := parseOrZero(strings.TrimSpace(s))
		values = append(values, b, b-1e-6, b+1e-6, b-1, b+1, -b)
	}
	return values
}

// texts formats values so that Perl parses them without loss.
func texts(values []float64) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = strconv.FormatFloat(v, 'g', -1, 64)
	}
	return all
}

// strictReason explains why we reject a range that Perl's module accepts. In these cases the
// guidelines are clear and the module is lenient.
func strictReason(s string) string {
	number := strings.NewReplacer("@", "", "~", "", ":", " ")
	switch {
	case strings.ContainsAny(s, " \t"):
		return "it takes out blanks, so that 1 0 is 10; what a shell has split wrongly should be seen"
	case len(s) > report.MaxRange:
		return "it knows no longest range; ours goes back into the plugin's one line"
	case strings.Contains(s, "e"):
		return "it reads exponents, which the guidelines' ranges don't have"
	}
	for n := range strings.FieldsSeq(number.Replace(s)) {
		if strings.Count(n, ".") > 1 || strings.Trim(n, "+-.") == "" {
			return "it takes any digits and points for a number, and 1.2.3 for 1.2"
		}
		if math.Abs(parseOrZero(n)) > 1e9 {
			return "it knows no largest number; ours keep six digits behind the point up to 1e9"
		}
	}
	return ""
}

// TestPerl_ranges compares our ranges with Perl's Monitoring::Plugin. Both must accept the same
// ranges and alert on the same values.
func TestPerl_ranges(t *testing.T) {
	t.Parallel()
	r := newGenerator(t)
	specs := make([]string, perlCases)
	values := make([][]float64, perlCases)
	questions := make([]perlQuestion, perlCases)
	for i := range specs {
		specs[i] = generatedRange(r)
		values[i] = valuesAround(r, specs[i])
		questions[i] = perlQuestion{Range: &specs[i], Values: texts(values[i])}
	}
	taken, refused, stricter := 0, 0, 0
	for i, perl := range askPerl(t, questions) {
		s := specs[i]
		ours, err := report.ParseThreshold(s)
		if why := strictReason(s); why != "" {
			stricter++
			if err == nil {
				t.Fatalf("%q is taken for %v, although %s", s, ours, why)
			}
			continue
		}
		if (err == nil) != perl.Taken {
			t.Fatalf("%q: our error is %v, and Perl takes it: %v", s, err, perl.Taken)
		}
		if err != nil {
			refused++
			continue
		}
		taken++
		for k, v := range values[i] {
			if got := ours.Alerts(v, 0); got != perl.Alerts[k] {
				t.Fatalf("%q alerts at %v: %v, and in Perl %v", s, v, got, perl.Alerts[k])
			}
		}
	}
	t.Logf("%d ranges are taken by both, %d refused by both, %d by us alone", taken, refused, stricter)
	if taken < perlCases/2 || refused < perlCases/50 || stricter < perlCases/100 {
		t.Error("these cases are too much alike")
	}
}

// generatedThreshold returns a valid range, or sometimes no threshold.
func generatedThreshold(r *rand.Rand) report.Threshold {
	if r.IntN(10) == 0 {
		return report.Threshold{}
	}
	for {
		if th, err := report.ParseThreshold(generatedRange(r)); err == nil {
			return th
		}
	}
}

// TestPerl_perfdata checks that Perl's module parses the perfdata of generated results into the
// intended values.
func TestPerl_perfdata(t *testing.T) {
	t.Parallel()
	r := newGenerator(t)
	limits := func() report.Limits {
		return report.Limits{Warning: generatedThreshold(r), Critical: generatedThreshold(r)}
	}
	var meant [][]perfValue
	var questions []perlQuestion
	add := func(write func(io.Writer, report.Result) error, result report.Result, values []perfValue) {
		var b bytes.Buffer
		testaid.NoError(t, write(&b, result))
		_, perf, _ := strings.Cut(strings.TrimSpace(b.String()), " |")
		questions = append(questions, perlQuestion{Perfdata: &perf})
		meant = append(meant, values)
	}
	for range perlCases / 2 {
		rules := report.Rules{Dead: limits(), Unreachable: limits(), Behind: limits(), Skew: limits(), RTT: limits()}
		st := generatedStatus(r)
		result := report.Evaluate(st, report.Selection{}, rules, time.Now())
		result.Took = time.Duration(1+r.IntN(10_000_000)) * time.Microsecond
		add(report.Nagios, result, expectedPerfdata(st, rules, result))
		add(report.NodePerfdata, result, expectedNodePerfdata(st))
	}
	for i, perl := range askPerl(t, questions) {
		want := meant[i]
		for k := range want {
			want[k] = readByPerl(want[k])
		}
		if got := fmt.Sprintf("%q", perl.Perfdata); got != fmt.Sprintf("%q", want) {
			t.Fatalf("of %q Perl reads\n%s, which was meant as\n%q", *questions[i].Perfdata, got, want)
		}
	}
}

// generatedStatus returns a status whose nodes are in all states, or in only a few.
func generatedStatus(r *rand.Rand) awa.ClusterStatus {
	verdicts := [][]awa.Verdict{{awa.Online}, {awa.Offline, awa.Mismatch}, {awa.Online, awa.Offline, awa.Unreachable,
		awa.Mismatch}}[r.IntN(3)]
	micros := func() time.Duration { return time.Duration(r.IntN(pick(r, 10, 1000, 10_000_000))) * time.Microsecond }
	most := pick(r, 3, 30)
	if r.IntN(100) == 0 {
		most = 1000
	}
	st := awa.ClusterStatus{Nodes: make([]awa.NodeStatus, 1+r.IntN(most))}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.Node = awa.Node{ID: uint64(i + 1), Name: pick(r, "n", "web-", "a.b_c-") + strconv.Itoa(i+1), Host: "10.0.0.1",
			Port: awa.DefaultPort}
		if n.Verdict = verdicts[r.IntN(len(verdicts))]; n.Verdict == awa.Online {
			n.RTT, n.Behind, n.Skew = micros(), uint64(r.IntN(5)), micros()*time.Duration(pick(r, -1, 1))
			n.SkewError = time.Duration(r.IntN(2)) * time.Microsecond
		}
		if r.IntN(5) == 0 {
			n.Node.Maintenance = time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		}
	}
	return st
}

// expectedPerfdata returns the expected perfdata of a result.
func expectedPerfdata(st awa.ClusterStatus, rules report.Rules, result report.Result) []perfValue {
	counts := map[awa.Verdict]int{}
	var rtt, skew time.Duration
	var behind uint64
	measured, skewed, maintained := false, false, 0
	for _, n := range st.Nodes {
		if n.Node.Maintenance != "" {
			maintained++
			continue
		}
		counts[n.Verdict]++
		if n.Verdict == awa.Online {
			measured = true
			rtt, behind = max(rtt, n.RTT), max(behind, n.Behind)
			if n.SkewError > 0 {
				skewed = true
				skew = max(skew, max(n.Skew, -n.Skew)-n.SkewError)
			}
		}
	}
	counted := len(st.Nodes) - maintained
	whole := strconv.Itoa(counted)
	value := func(v perfValue, l report.Limits) perfValue {
		v.Warning, v.Critical, v.Min = l.Warning.Absolute(counted), l.Critical.Absolute(counted), "0"
		return v
	}
	count := func(verdict awa.Verdict, l report.Limits) perfValue {
		return value(perfValue{Label: string(verdict), Value: strconv.Itoa(counts[verdict]), Max: whole}, l)
	}
	all := []perfValue{
		count(awa.Online, report.Limits{}), count(awa.Offline, rules.Dead),
		count(awa.Unreachable, rules.Unreachable), count(awa.Mismatch, rules.Dead),
		{Label: "maintenance", Value: strconv.Itoa(maintained), Min: "0"},
		{Label: "health", Value: "0", Min: "0"},
	}
	if measured {
		all = append(all, value(perfValue{Label: "behind", Value: strconv.FormatUint(behind, 10)}, rules.Behind),
			value(inSeconds("rtt_max", rtt), rules.RTT))
	}
	if skewed {
		all = append(all, value(inSeconds("skew_max", skew), rules.Skew))
	}
	return append(all, value(inSeconds("time", result.Took), report.Limits{}),
		perfValue{Label: "state", Value: strconv.Itoa(result.State.ExitCode()), Min: "0", Max: "3"})
}

// expectedNodePerfdata returns the expected per-node perfdata: the round trip of each online node. No
// name here is too long for a label.
func expectedNodePerfdata(st awa.ClusterStatus) []perfValue {
	all := []perfValue{} // as Perl's answer has it
	for _, n := range st.Nodes {
		if n.Verdict == awa.Online {
			all = append(all, inSeconds("rtt-"+n.Node.Name, n.RTT))
		}
	}
	return all
}

// inSeconds returns a duration as a perfValue in Perl's number format.
func inSeconds(label string, d time.Duration) perfValue {
	return perfValue{Label: label, Value: strconv.FormatFloat(float64(d.Microseconds())/1e6, 'g', -1, 64), UOM: "s"}
}

// readByPerl returns a value as Perl's module parses it. The module doesn't support the guidelines'
// @, and drops everything from the first one.
func readByPerl(v perfValue) perfValue {
	switch {
	case strings.HasPrefix(v.Warning, "@"):
		v.Warning, v.Critical, v.Min, v.Max = "", "", "", ""
	case strings.HasPrefix(v.Critical, "@"):
		v.Critical, v.Min, v.Max = "", "", ""
	}
	return v
}
