//go:build system

package faults

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"are-we-alive/test/support/say"
)

// claim is what a message says about one node.
type claim struct {
	node   string
	state  nodeState
	viewer string // the agent whose view it is; "" for the sender
	// least and most bound the stated duration of the outage. Both are 0 if the message states none.
	least, most time.Duration
}

type nodeState int

const (
	isAway   nodeState = iota // offline or unreachable
	isBack                    // online after an outage
	wasAway                   // the outage is over; the present state is not mentioned
	isCutOff                  // from other agents, or those are dead
)

// cutOffCause is the cause of the alarm with which a minority reports all that it can't reach.
const cutOffCause = "cut_off"

// claims returns what the events or the title of a message say about nodes.
func (m message) claims() []claim {
	if m.title != "" {
		return titleClaims(m.title)
	}
	var all []claim
	for _, e := range m.events {
		if c, ok := e.claim(); ok {
			all = append(all, c)
		}
	}
	return all
}

// claim returns what the event says about a node. It reports false for other events, such as health codes.
func (e messageEvent) claim() (claim, bool) {
	if e.Code != "" || e.Event == "flapping" || e.Verdict == "" || e.Verdict == "mismatch" {
		return claim{}, false
	}
	if e.Cause == cutOffCause {
		return claim{node: e.Node, state: isCutOff}, e.Verdict != "online"
	}
	if e.Verdict != "online" {
		return claim{node: e.Node, state: isAway}, true
	}
	seconds := e.Away
	if e.Event != "settled" && e.Before != "online" { // otherwise lasted_s is not the length of an outage
		seconds = max(seconds, e.Lasted)
	}
	lasted := time.Duration(seconds * float64(time.Second))
	return claim{node: e.Node, state: isBack, least: lasted, most: lasted}, true
}

// nodePattern matches the names of agents, and of the nodes that writers add.
const nodePattern = `\bn\d+(?:-\d+)?\b`

// titleClaims returns what a title says about nodes.
func titleClaims(title string) []claim {
	title, _, _ = strings.Cut(title, ": ")
	names := regexp.MustCompile(nodePattern).FindAllString(title, -1)
	says := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(title) }
	var said claim
	switch {
	case says("^" + say.Unreachable.From(nodePattern).Headline("")):
		said = claim{state: isAway, viewer: names[0]}
		names = names[1:]
	case says("^" + say.Unreachable.From(nodePattern).End(".+")):
		said = claim{state: isBack, viewer: names[0]}
		names = names[1:]
	case says(say.Pattern(say.Offline, ".*")), says(say.Pattern(say.NoAnswer.Still, ".*")):
		said.state = isAway
	case says(say.Pattern(say.Back, ".*")):
		said.state = isBack
	case says(say.Pattern(say.NoAnswer.Past, ".*")):
		said.state = wasAway
	case says(`^` + nodePattern + ` was cut off`):
		said = claim{state: wasAway, viewer: names[0]}
	default:
		return nil
	}
	if said.state != isAway && len(names) == 1 { // the nodes of a group can have different durations
		said.least, said.most = titleDuration(title)
	}
	var all []claim
	for _, name := range names {
		said.node = name
		all = append(all, said)
	}
	return all
}

// titleDuration returns the range of durations that a title's "after 4 min" stands for.
func titleDuration(title string) (least, most time.Duration) {
	found := regexp.MustCompile(` (?:after|for) (\d+) (s|min)\b`).FindStringSubmatch(title)
	if found == nil {
		return 0, 0
	}
	unit := time.Second
	if found[2] == "min" {
		unit = time.Minute
	}
	count, _ := strconv.Atoi(found[1]) // the pattern admits only digits
	least = time.Duration(count) * unit
	return least, least + unit
}
