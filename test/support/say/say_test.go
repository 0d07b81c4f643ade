package say

import (
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

// Every output contains an empty text, so a test that expects one checks nothing.
func TestAlarm_hasWords(t *testing.T) {
	for _, a := range []Alarm{AgentDown, Blocked, Crashed, Flapping, LosesPackets, NoAnswer, PortClosed, Rebooting,
		Unreachable, Unresolved, Path("web1", "db1"), CutOff("web1", 9)} {
		for _, text := range []string{a.Headline("db1"), a.End("db1"), a.Why(), a.Advice("db1")} {
			if text == "" || strings.ContainsAny(text, "<>") {
				t.Errorf("%s has the text %q, want words without stand-in names", a.finding.Cause, text)
			}
		}
	}
}

func TestPattern(t *testing.T) {
	critical := Check("disk", awa.CheckCritical).Headline
	for _, text := range []func(string) string{Offline, Back, Crashed.End, critical} {
		pattern := regexp.MustCompile("^" + Pattern(text, "db.+") + "$")
		for nodes, want := range map[string]bool{"db1": true, "db1 and db2": true, "db1-db9": true, "web1": false} {
			if got := pattern.MatchString(text(nodes)); got != want {
				t.Errorf("%s matches %q: %v, want %v", pattern, text(nodes), got, want)
			}
		}
	}
}
