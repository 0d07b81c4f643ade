package commands

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestCheck runs check_awa against a real cluster: healthy, with one agent killed, with all killed,
// and with one back.
func TestCheck(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 3)
	a1, a2, a3 := c.Agents[0], c.Agents[1], c.Agents[2]
	check := func(code int, out string, args ...string) string {
		t.Helper()
		r := program.Run(t, "check_awa", args...)
		if r.Code != code || !regexp.MustCompile(`\A(?:`+out+`)\z`).MatchString(r.Out) || r.Errors != "" {
			t.Errorf("check_awa %s: exit code %d, want %d, with\n%s%swant\n%s", strings.Join(args, " "), r.Code, code, r.Out,
				r.Errors, out)
		}
		return r.Out
	}
	const perfdata = ` \| online=\d;;;0;3 offline=\d;;0;0;3 unreachable=\d;0;;0;3 mismatch=\d;;0;0;3 ` +
		`maintenance=0;;;0 health=\d;;;0 behind=0;;;0 ` +
		`rtt_max=\d\.\d+s;;;0 skew_max=\d\.\d+s;5;;0 time=\d\.\d+s;;;0 state=\d;;;0;3(?: loss_max=\S+)?` + "\n"
	row := func(a *rig.Agent, status, why string) string {
		return rig.TableRow(a.Name, status, a.Addr(), why) + "\n"
	}

	for _, a := range c.Agents {
		check(0, `AWA OK - 3 nodes online`+perfdata, "-H", a.Addr())
	}
	check(0, `AWA OK - 3 nodes online`+perfdata, "-H", "127.0.0.1", "-p", a1.Port())
	check(0, `AWA OK - 3 nodes online\n`+rig.TableHead+row(a1, "Online", "")+row(a2, "Online", "")+row(a3, "Online", "")+
		rig.TableFacts,
		"-o", "table", "-H", a2.Addr())

	a3.Kill()
	one := "AWA CRITICAL - " + say.AgentDown.Plugin("a3") + ` \(2 of 3 online\)`
	check(2, one+perfdata, "-H", a1.Addr())
	check(2, one+perfdata, "-H", a3.Addr(), "-H", a2.Addr())
	check(2, one+perfdata, "-H", a3.Addr()+","+a1.Addr())
	check(1, "AWA WARNING - "+say.Offline("a3")+": .*"+"\n", "-H", a1.Addr(), "-w", "0", "-c", "1")
	check(0, `AWA OK - .*`+"\n", "-H", a1.Addr(), "-c", "34%")
	check(2, one+perfdata+rig.StartAdvice("a3")+rig.TableHead+row(a3, "Offline", say.AgentDown.Why())+
		row(a1, "Online", "")+row(a2, "Online", "")+rig.TableFacts, "-v", "-H", a1.Addr())
	check(2, "a3\n", "-o", "names", "--problems", "-H", a1.Addr())
	var shown struct {
		State int
		Nodes []struct{ Name, Verdict string }
	}
	out := check(2, `(?s).*`, "-o", "json", "-H", a1.Addr())
	if err := json.Unmarshal([]byte(out), &shown); err != nil || shown.State != 2 || len(shown.Nodes) != 3 ||
		shown.Nodes[2].Verdict != "offline" {
		t.Errorf("check_awa -o json: %v, %s; want state 2 and the last of three nodes offline", err, out)
	}
	if out := check(0, `(?s).*`, "-o", "influx", "-H", a1.Addr()); !strings.Contains(out, "\nawa_node,") ||
		strings.Count(out, "\n") != 4+strings.Count(out, "\nawa_health,") {
		t.Errorf("influx:\n%s", out)
	}

	// A lone survivor answers, whether or not it was the leader.
	var (
		lone   = "AWA CRITICAL - " + say.AgentDown.Plugin("a1 and a3")
		lost   = `\. ` + say.ReadOnly()
		online = ` \(1 of 3 online\)`
	)
	a1.Kill()
	check(2, lone+lost+online+perfdata, "-H", a2.Addr())
	a2.Kill()
	begin := time.Now()
	var none []string
	for _, a := range c.Agents {
		none = append(none, regexp.QuoteMeta(a.Addr()+" refuses connections"))
	}
	check(2, `AWA CRITICAL - no status: agent `+strings.Join(none, ", ")+
		` .*`+"\n", "-H", a1.Addr(), "-H", a2.Addr(), "-H", a3.Addr())
	if took := time.Since(begin); took > testaid.Stretch(4*time.Second) {
		t.Errorf("nobody answers: it took %v", took)
	}

	// It has heard from no voter since it started, so it knows the voters only if it is one.
	a2.Start()
	check(2, lone+`(?:`+lost+`)?`+online+perfdata, "-H", a2.Addr())
	a1.Start()
	a3.Start()
	check(0, `AWA OK - 3 nodes online`+perfdata, "-H", a3.Addr())
}
