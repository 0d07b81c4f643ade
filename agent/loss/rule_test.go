package loss

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// spread returns n samples with the lost ones spread evenly.
func spread(lost, n int) awa.Samples {
	var s awa.Samples
	for i := range n {
		s = s.Add(i*lost%n < lost)
	}
	return s
}

// inbound returns a full window for each path to a node, from the agents a, b, c and so on.
func inbound(lost ...int) []Path {
	var paths []Path
	for i, n := range lost {
		paths = append(paths, Path{Agent: string(rune('a' + i)), In: spread(n, awa.MaxSamples)})
	}
	return paths
}

func blaming(paths []Path, agents int) []Path {
	for i := range agents {
		paths[i].AgentBlamed = true
	}
	return paths
}

func describe(v Verdict) string {
	if !v.Measured {
		return "not measured"
	}
	parts := []string{fmt.Sprintf("%.0f%%", v.Percent)}
	if !v.Link.IsZero() {
		parts = append(parts, fmt.Sprintf("link %d of %d", v.SeenBy, v.Of))
	}
	for _, s := range v.Suspects {
		if s.Blamed {
			parts = append(parts, fmt.Sprintf("path %s %.0f%%", s.Agent, s.Percent))
		}
	}
	return strings.Join(parts, ", ")
}

func TestJudge(t *testing.T) {
	outbound := []Path{{Agent: "a", Out: spread(24, 120)}, {Agent: "b", Out: spread(24, 120)}}
	// The steps of a case are two minutes apart.
	for name, c := range map[string]struct {
		steps [][]Path
		want  string
	}{
		"no paths":                     {[][]Path{nil}, "not measured"},
		"too few samples":              {[][]Path{{{Agent: "a", In: spread(20, 29)}}}, "not measured"},
		"clean":                        {[][]Path{inbound(0, 0, 0)}, "0%"},
		"inbound":                      {[][]Path{inbound(24, 24, 24)}, "20%, link 3 of 3"},
		"outbound":                     {[][]Path{outbound}, "20%, link 2 of 2"},
		"three quarters of the paths":  {[][]Path{inbound(24, 24, 24, 0)}, "15%, link 3 of 4"},
		"half of the paths":            {[][]Path{inbound(24, 24, 0, 0), inbound(24, 24, 0, 0)}, "0%, path a 20%, path b 20%"},
		"below 4 percent":              {[][]Path{inbound(4, 4, 4, 4)}, "3%"},
		"a link stays at 2 percent":    {[][]Path{inbound(24, 24), inbound(2, 3)}, "2%, link 2 of 2"},
		"a link ends below 1.5":        {[][]Path{inbound(24, 24), inbound(1, 2)}, "1%"},
		"another server doesn't keep":  {[][]Path{inbound(24, 24, 24), blaming(inbound(60, 0, 0), 1)}, "0%"},
		"a path waits":                 {[][]Path{inbound(24, 0)}, "0%"},
		"a path after the wait":        {[][]Path{inbound(24, 0), inbound(24, 0)}, "0%, path a 20%"},
		"the wait starts again":        {[][]Path{inbound(24, 0), inbound(9, 0), inbound(24, 0)}, "0%"},
		"the other end explains it":    {[][]Path{inbound(24, 0), blaming(inbound(24, 0), 1)}, "0%"},
		"a path stays at 3":            {[][]Path{inbound(24), inbound(3)}, "2%, path a 2%"},
		"a path ends at 2":             {[][]Path{inbound(24), inbound(2)}, "2%"},
		"chance beside a lossy path":   {[][]Path{inbound(24, 3)}, "2%"},
		"two of three servers lose":    {[][]Path{blaming(inbound(24, 24), 2)}, "20%"},
		"a link replaces blamed paths": {[][]Path{inbound(24, 0), inbound(24, 0), inbound(24, 24)}, "20%, link 2 of 2"},
	} {
		t.Run(name, func(t *testing.T) {
			var v Verdict
			now := time.Unix(1, 0)
			for _, paths := range c.steps {
				v = Judge(v, paths, now, 2*time.Minute)
				now = now.Add(2 * time.Minute)
			}
			if got := describe(v); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestJudge_percentSinceTheLossBegan(t *testing.T) {
	s := spread(0, awa.MaxSamples)
	for i := range 25 {
		s = s.Add(i%5 == 0)
	}
	paths := []Path{{Agent: "a", In: s}, {Agent: "b", In: s}, {Agent: "c", In: s}}
	if got := describe(Judge(Verdict{}, paths, time.Unix(1, 0), 0)); got != "19%, link 3 of 3" {
		t.Errorf("two minutes of 20 %% loss are %q", got)
	}
}
