package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

// allAdvice returns the advice for every cause and health code, for one node and for several, with and without agents.
func allAdvice() (all []words.Advice) {
	db1 := awa.Node{Name: "db1", Host: "db1.example.org", Port: awa.DefaultPort, UID: "1"}
	db2 := awa.Node{Name: "db2", Host: "2001:db8::2", Port: 7, UID: "2"}
	planned := awa.Node{Name: "db3", Host: "192.0.2.3", Port: 22}
	for _, nodes := range [][]awa.Node{{db1}, {planned}, {db1, db2}} {
		for _, cause := range diagnosis.Causes() {
			f := diagnosis.Finding{Cause: cause, Nodes: nodes, Verdict: awa.Offline, Observer: "web1", CallsFrom: "192.0.2.9"}
			all = append(all, f.Advice(), f.Silence(false))
			f.Label = "rack=r7"
			all = append(all, f.Silence(false))
		}
	}
	for _, code := range awa.HealthCodes() {
		all = append(all, words.Advice{On: "db1", Do: code.Condition("db1").Do})
	}
	return all
}

// Every awa-agent command in an advice is a whole command line, and the advice says where to run it.
func TestAdvice_commandsParse(t *testing.T) {
	testaid.Slow(t)
	t.Chdir(t.TempDir())
	parsed := map[string]bool{}
	for _, advice := range allAdvice() {
		if advice.HasCommand() && advice.On == "" {
			t.Errorf("%q names no server", advice)
		}
		for _, part := range advice.Parts() {
			args, isOurs := strings.CutPrefix(part.Text, "awa-agent ")
			if !part.Command || !isOurs {
				continue
			}
			line, err := newParser(kong.Writers(io.Discard, io.Discard)).Parse(strings.Fields(args))
			if err != nil {
				t.Errorf("Parse(%q): %v, want a valid command", advice, err)
				continue
			}
			parsed[line.Selected().Name] = true
		}
	}
	for _, name := range []string{"doctor", "maintain", "list", "new"} {
		if !parsed[name] {
			t.Errorf("no advice has the command %s: the test found only %v", name, parsed)
		}
	}
}
