package rig

import (
	"fmt"
	"regexp"

	"are-we-alive/test/support/say"
)

// StartAdvice returns the table's advice for a node whose agent is not running.
func StartAdvice(name string) string {
	return say.AgentDown.Advice(name) + "\n"
}

// Patterns for the text above and below the table's rows.
const (
	TableHead  = "Name +Status +Since +RTT +Host:Port +Labels +Why\n"
	TableFacts = `(?:leader \S+|no leader) · \d voters? · change \d+(?: · \d of \d nodes selected)?` +
		` · asked \S+, \d+ m?s ago` + "\n"
)

// TableRow returns the pattern for one table row. why is "" if the row has no reason.
func TableRow(name, status, addr, why string) string {
	rtt := `\d+(?:\.\d)? m?s`
	if status != "Online" {
		rtt = "-"
	}
	if why != "" {
		why = " +" + why
	}
	return fmt.Sprintf(`%s +%s +\d+ (?:s|min|h) +%s +%s +\S+%s`, name, status, rtt, regexp.QuoteMeta(addr), why)
}
