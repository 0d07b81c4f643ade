package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// clocks compares this server's clock with the other agents' clocks.
func clocks(ctx context.Context, e *exam) []Finding {
	st := e.pinged()
	found := diagnosis.CompareClocks(st.Nodes, st.Agent, diagnosis.IsSkewed)
	compared, differing := found.Compared, found.Differing
	switch {
	case compared == 0:
		return nil
	case len(differing) == 0:
		return Fine("The clock agrees with " + verb(compared, "that", "those") + " of " +
			words.Count(compared, "other agent"))
	}
	all := slices.DeleteFunc(diagnosis.Diagnose(st, time.Now()), func(f diagnosis.Finding) bool {
		return f.Code != awa.ClockSkew
	})
	f := diagnosis.Group(all, st.Nodes)[0]
	text := f.Headline() + ": " + skews(differing)
	if found.OwnIsWrong() {
		text = fmt.Sprintf("%s: it differs from %d of %d other agents. %s", f.Headline(), len(differing), compared,
			skews(differing))
	}
	remedy := f.Advice().WithoutPeriod()
	commands := commandsOf(f)
	if e.lacksNTP(ctx) {
		remedy += ". " + f.Observer + " first needs an NTP service"
		commands = slices.Insert(commands, 0, command.Installer()+" chrony")
	}
	return Fault(text, remedy, commands...)
}

// skews says how far the clocks of nodes are from this server's clock: "web3 is 2 min ahead".
func skews(nodes []awa.NodeStatus) string {
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		side := "ahead"
		if n.Skew < 0 {
			side = "behind"
		}
		texts[i] = fmt.Sprintf("%s is %s %s", n.Node.Name, words.Duration(n.Skew.Abs().Round(time.Second)), side)
	}
	return words.First(texts, maxNames)
}

// lacksNTP reports whether this server has no service that timedatectl could turn on.
func (e *exam) lacksNTP(ctx context.Context) bool {
	return e.Run != nil && strings.TrimSpace(e.Run(ctx, "timedatectl", "show", "--value", "--property", "CanNTP")) == "no"
}
