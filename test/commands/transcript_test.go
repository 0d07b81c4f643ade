package commands

import (
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the transcript again")

// transcript records the commands typed and all their output. Standard error is marked with !.
type transcript struct {
	strings.Builder
	run func(line string) program.Result
}

// runLines runs each line with a prefix.
func (tr *transcript) runLines(prefix, lines string) {
	for line := range strings.SplitSeq(strings.TrimSpace(lines), "\n") {
		line = strings.TrimSpace(prefix + line)
		r := tr.run(line)
		tr.WriteString("$ " + line + "\n" + r.Out)
		for text := range strings.Lines(r.Errors) {
			tr.WriteString("! " + text)
		}
		if r.Code != 0 {
			fmt.Fprintf(tr, "[exit code %d]\n", r.Code)
		}
	}
}

// compare compares the transcript with a golden file, after applying masks: pairs of a pattern and its replacement.
func (tr *transcript) compare(t *testing.T, name string, masks ...string) {
	t.Helper()
	text := tr.String()
	for mask := range slices.Chunk(masks, 2) {
		text = regexp.MustCompile(mask[0]).ReplaceAllString(text, mask[1])
	}
	testaid.Golden(t, filepath.Join("testdata", name+".golden"), text, *update)
}

// masks returns the masks for what differs from run to run.
func masks(a *rig.Agent) []string {
	return []string{
		`\b` + a.Port() + `\b`, "APORT",
		regexp.QuoteMeta(editorHere(a.T)), "WHO",
		`20\d\d-\d\d-\d\d[T ]\d\d:\d\d:\d\dZ?`, "TIME",
		`\b[0-9a-f]{32}\b`, "ID",
		`(?m)^(\w+ +(?:Offline|Online) +)\d+ (?:s|min) `, "${1}SINCE ",
		`(?m)^(web1 +Online +SINCE +)\S+ m?s `, "${1}RTT ",
		`(rtt_max|skew_max|time)=\d+\.\d+s`, "$1=SECONDSs",
		` loss_max=\S+`, "",
		`, \S+ m?s ago`, ", AGO",
		`until \d\d:\d\d`, "until TIME",
	}
}

// TestTranscript pins the output of both programs at each step of a maintenance.
func TestTranscript(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t, "--my-name", "web1", "--cluster-name", "prod-eu", "--label", "rack=1")
	tr := transcript{run: a.Run}
	tr.runLines("", `
awa-agent cluster name
awa-agent node add db1 127.0.0.3 1 --label role=db
awa-agent node add db2 127.0.0.4 1 --label role=db
awa-agent node set db1 --host 127.0.0.5
awa-agent node set web1 --label rack=2
awa-agent node set web1 --label owner=ops --ephemeral 72h
check_awa -v
awa-agent node maintain db1 nosuch --for 2h
awa-agent node maintain db1 --for 2h --reason kernel
awa-agent node maintain --label role=db --for 3h
awa-agent node maintain db1
awa-agent node list
check_awa -v
check_awa -o names --problems
awa-agent node maintain --label role=db --off
awa-agent node remove db1 db3
awa-agent node remove db1 db2
awa-agent node remove
awa-agent cluster name prod-us
awa-agent cluster name "prod us"
awa-agent changes
awa-agent changes --since 8 -o json
awa-agent events --node nosuch -o json
check_awa --node db1,web1
check_awa --node db1,,web1
check_awa -H 127.0.0.1:1
awa-agent node list --agent 127.0.0.1:1
awa-agent node list --agent 127.0.0.1:1,127.0.0.1:2
`)
	tr.compare(t, "transcript", append(masks(a), ` {2,}`, "  ")...) // the width of columns varies too
}
