package documents

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/past"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// envUpdate passes -update on to a test that runs on a host of its own.
const envUpdate = "AWA_TEST_UPDATE"

// pastOutages give the reports something to show.
var pastOutages = []past.Incident{
	{Node: "web2", Kind: past.Reboot, Ago: 13 * time.Hour, Lasted: 47 * time.Second},
	{Node: "db1", Kind: past.Crash, Ago: 3 * past.Day, Lasted: 8 * time.Minute},
	{Node: "db1", Kind: past.Reboot, Ago: 21 * past.Day, Lasted: 2 * time.Minute},
}

// TestGuides_outputs sets up a cluster as the guides do, lets a server die, and compares what each command prints with
// the guides' sample. -update rewrites the samples.
func TestGuides_outputs(t *testing.T) {
	testaid.Slow(t)
	passUpdateOn := func() {
		if *update {
			os.Setenv(envUpdate, "1")
		}
	}
	if !rig.OwnHostAfter(t, passUpdateOn, "unshare", "nsenter", "setpriv", "useradd") {
		return
	}
	web1, web2, db1 := newServers(t)
	serveExampleCom(t)
	samples := readSamples(t)

	samples.once(web1, "awa-agent init")
	samples.token = web1.token()
	samples.once(web2, "awa-agent join")
	db1.must("awa-agent join web1 --label role=db - <<< " + samples.token)
	web1.must("awa-agent node set web1 web2 --label role=web")
	web2.await("check_awa", "AWA OK", "3 voters")
	samples.eventually(web2, "awa-agent doctor")

	web1.must("systemctl stop awa-agent")
	testaid.NoError(t, past.Write(web1.path("/var/lib/are-we-alive"), 40*past.Day, pastOutages))
	web1.must("systemctl start awa-agent; check_awa --wait 1m --ready")
	samples.eventually(web1, "awa-agent events --availability")

	samples.once(web1, "awa-agent notify add")
	web1.must("awa-agent notify add ntfy://ntfy.example.com/on-call --severity critical --after 10m")
	samples.eventually(web1, "awa-agent notify list")

	db1.must("systemctl kill --signal=KILL awa-agent")
	web1.await("awa-agent notify log", " sent ")
	samples.eventually(web1, "check_awa")
	samples.eventually(web1, "awa-agent notify log")

	db1.must("systemctl start awa-agent")
	table := rig.Documents(t)["docs/daily-use.md"].CodeOf("Websites")[1]
	rig.Write(t, web1.path("/root/sites.csv"), table)
	samples.once(web1, "awa-agent node import")

	for _, s := range samples.unused {
		t.Errorf("%s: no step runs %q on %s", s.document, s.command, s.server)
	}
}

// sample is a block of the language console: a server's name and # as the prompt, a command, and its output.
type sample struct{ document, server, command, output string }

func (s sample) block() string {
	return "```console\n" + s.server + "# " + s.command + "\n" + s.output + "```"
}

// samples are the samples of all documents.
type samples struct {
	t      *testing.T
	unused []sample
	token  string // replaces TOKEN in a command
}

func readSamples(t *testing.T) *samples {
	all := &samples{t: t}
	parts := regexp.MustCompile(`(?s)^(\w+)# (.*?)\n(.*)`)
	for name, document := range rig.Documents(t) {
		for _, block := range document.Code() {
			if found := parts.FindStringSubmatch(block.Text); found != nil && block.Lang == "console" {
				all.unused = append(all.unused, sample{name, found[1], found[2], found[3]})
			}
		}
	}
	return all
}

// once checks the sample of a command that changes something.
func (all *samples) once(on server, command string) {
	all.t.Helper()
	if err := all.check(on, all.take(on, command)); err != nil {
		all.t.Error(err)
	}
}

// eventually checks the sample of a command that only reads. It repeats the command while the cluster settles.
func (all *samples) eventually(on server, command string) {
	all.t.Helper()
	s := all.take(on, command)
	testaid.Await(all.t, time.Minute, func() error { return all.check(on, s) })
}

// take returns the sample whose command begins with the given words.
func (all *samples) take(on server, command string) sample {
	all.t.Helper()
	i := slices.IndexFunc(all.unused, func(s sample) bool {
		return s.server == on.name && strings.HasPrefix(s.command, command)
	})
	if i < 0 {
		all.t.Fatalf("no document shows %q on %s", command, on.name)
	}
	s := all.unused[i]
	all.unused = slices.Delete(all.unused, i, i+1)
	return s
}

// check runs a sample's command. If the output differs, it returns an error, or with -update rewrites the sample.
func (all *samples) check(on server, documented sample) error {
	printed := documented
	printed.output = tidy(on.run(strings.ReplaceAll(documented.command, "TOKEN", all.token)))
	if shapeOf(printed.output) == shapeOf(documented.output) {
		return nil
	}
	file := "../../" + documented.document
	if os.Getenv(envUpdate) == "" {
		return fmt.Errorf("%s has\n%s\nbut the program prints\n%s\nIf that is right, run go test ./test/documents "+
			"-run Guides -update", documented.document, documented.block(), printed.block())
	}
	text := strings.Replace(rig.FileText(all.t, file), documented.block(), printed.block(), 1)
	return os.WriteFile(file, []byte(text), 0o644)
}

var (
	// unshown matches the exit code, and the line that only a busy machine prints.
	unshown = regexp.MustCompile(`exit \d+\z|(?m)^Waiting for .*\n`)
	secret  = regexp.MustCompile(`<<< \S+`)
)

// tidy returns an output as the guides show it.
func tidy(output string) string {
	return secret.ReplaceAllString(unshown.ReplaceAllString(output, ""), "<<< TOKEN")
}

var (
	// figure matches what differs between runs: ids, times, durations, sizes, and the dash for a missing figure.
	figure  = regexp.MustCompile(`\b[0-9a-f]{8,}\b|\b\d[\d.,:-]*(?: (?:µs|ms|s|min|h|d|[kMG]B)\b)?|\s-\s`)
	figures = regexp.MustCompile(`#( #)+`)
	// agent matches the servers that take turns to lead and to send.
	agent = regexp.MustCompile(`\b(web1|web2|db1)\b`)
)

// shapeOf returns the words of an output, without its figures and its layout.
func shapeOf(output string) string {
	output = figure.ReplaceAllString(agent.ReplaceAllString(output, "agent"), " # ")
	return figures.ReplaceAllString(strings.Join(strings.Fields(output), " "), "#")
}

func TestShapeOf(t *testing.T) {
	t.Parallel()
	const row = "db1  Online  2 min  0.4 ms  19710ba9  leader web1"
	for other, isSame := range map[string]bool{
		"db1 Online 1 min 5 s  -  abcdefab\n  leader web2":   true,
		"db1  Offline  2 min  0.4 ms  19710ba9  leader web1": false,
		"db1  Online  2 min  0.4 ms  19710ba9  no leader":    false,
		"db1  Online  leader web1":                           false,
	} {
		if got := shapeOf(other) == shapeOf(row); got != isSame {
			t.Errorf("%q has the shape of %q: %t, want %t", other, row, got, isSame)
		}
	}
}
