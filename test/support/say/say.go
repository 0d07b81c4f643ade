// Package say returns the words of an alarm from the tables of pkg/diagnosis, so that a reworded alarm needs no change
// of the tests. It is for tests that only have text, such as a plugin's output or a mail. A test that has a finding
// compares its cause and its nodes instead. Golden files keep the sentences; see test/causes.
//
// An argument named nodes has the subjects as the text names them: "db1", "db1 and db2", "n1-n9" or
// "All 40 nodes of rack=r7". It is copied as it is, so it can be part of a pattern or a format. It is "" if the words
// don't name the subjects.
package say

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// Alarm is a cause, and the facts that its words mention.
type Alarm struct {
	finding diagnosis.Finding
	ports   []awa.Port
	host    string
	count   int // of the nodes, if the words only count them
}

// Of returns the alarm for a cause or a health code.
func Of[C diagnosis.Cause | awa.HealthCode](cause C) Alarm {
	return Alarm{finding: diagnosis.Finding{Cause: diagnosis.Cause(cause)}}
}

// The alarms that many tests expect.
var (
	AgentDown    = Of(diagnosis.AgentDown)
	Blocked      = Of(diagnosis.Blocked)
	Crashed      = Of(diagnosis.Crashed)
	DiskFull     = Of(awa.DiskFull)
	Flapping     = Of(diagnosis.Flapping)
	LosesPackets = Of(diagnosis.LosesPackets)
	NoAnswer     = Of(diagnosis.NoAnswer)
	PortClosed   = Of(diagnosis.PortClosed)
	Rebooting    = Of(diagnosis.Rebooting)
	Unreachable  = Of(diagnosis.Unreachable)
	Unresolved   = Of(diagnosis.Unresolved)
)

// Offline returns the headline that most causes of an offline node share.
func Offline(nodes string) string { return NoAnswer.Headline(nodes) }

// Back returns the headline that ends the alarm of an offline node.
func Back(nodes string) string { return NoAnswer.End(nodes) }

// Mismatch returns the headline that the causes of a wrong answer share.
func Mismatch(nodes string) string { return Of(diagnosis.Unexpected).Headline(nodes) }

// NotChecked returns the headline that the causes of an unchecked node share.
func NotChecked(nodes string) string { return Of(diagnosis.CantPing).Headline(nodes) }

// ReadOnly returns the headline of a node list that can't be changed.
func ReadOnly() string { return Of(awa.NoMajority).Headline("") }

// Check returns the alarm for a local check in a state.
func Check(name string, state awa.CheckState) Alarm {
	a := Of(diagnosis.CheckFails)
	a.finding.Code, a.finding.CheckState = awa.CheckResult{Name: name}.Code(), state
	return a
}

// CheckRemoved returns the headline that ends the alarm of a local check that no longer exists.
func CheckRemoved(name, nodes string) string {
	a := Check(name, awa.CheckOK)
	a.finding.Cause = diagnosis.CheckRemoved
	return a.End(nodes)
}

// Path returns the alarm for packet loss between two nodes.
func Path(from, to string) Alarm {
	a := Of(diagnosis.LossyPath)
	a.finding.Code = awa.PacketLoss
	a.finding.Paths = []diagnosis.Path{{A: awa.Node{Name: from}, B: awa.Node{Name: to}}}
	return a
}

// BrokenPath returns the alarm for the broken paths from one node to some others.
func BrokenPath(from string, to ...string) Alarm {
	a := Of(diagnosis.BrokenPath)
	a.finding.Code = awa.PathBroken
	for _, name := range to {
		a.finding.Paths = append(a.finding.Paths, diagnosis.Path{A: awa.Node{Name: from}, B: awa.Node{Name: name}})
	}
	return a
}

// Line returns the alarm for the broken or lossy line between two sites.
func Line(cause diagnosis.Cause, site, other string) Alarm {
	a := Of(cause)
	a.finding.Sites = diagnosis.Sites{site, other}
	for _, number := range []string{"1", "2"} {
		ends := diagnosis.Path{A: awa.Node{Name: site + number}, B: awa.Node{Name: other + number}}
		a.finding.Paths = append(a.finding.Paths, ends)
	}
	return a
}

// Lapsed returns the alarm that ends for a reason, although its problem may last.
func (a Alarm) Lapsed(why diagnosis.Lapse) Alarm {
	a.finding.Lapse = why
	return a
}

// CutOff returns the alarm of an agent that reaches none of the other nodes.
func CutOff(observer string, others int) Alarm {
	a := NoAnswer.From(observer)
	a.finding.Everyone, a.count = true, others
	return a
}

// From returns the alarm as the named agent sees it.
func (a Alarm) From(observer string) Alarm {
	a.finding.Observer = observer
	return a
}

// Port returns the alarm for nodes that have these ports.
func (a Alarm) Port(ports ...awa.Port) Alarm {
	a.ports = ports
	return a
}

// Detail returns the alarm with the text that its words quote.
func (a Alarm) Detail(text string) Alarm {
	a.finding.Detail = text
	return a
}

// Changes returns the alarm for a subject that changed n times.
func (a Alarm) Changes(n int) Alarm {
	a.finding.Changes = n
	return a
}

// Announced returns the alarm for a node that announced its stop some time before now.
func (a Alarm) Announced(now time.Time, ago time.Duration) Alarm {
	a.finding.At, a.finding.Announced = now, now.Add(-ago)
	return a
}

// CallsFrom returns the alarm for a node whose agent calls from one address, while the list has another.
func (a Alarm) CallsFrom(address, listed string) Alarm {
	a.finding.CallsFrom, a.host = address, listed
	return a
}

// WatchFrom returns the alarm for nodes whose watchers must have these labels.
func (a Alarm) WatchFrom(labels string) Alarm {
	a.finding.WatchFrom = labels
	return a
}

// Headline returns the headline of a new alarm.
func (a Alarm) Headline(nodes string) string { return a.text(nodes, diagnosis.Finding.Headline) }

// Still returns the headline of a reminder.
func (a Alarm) Still(nodes string) string { return a.text(nodes, diagnosis.Finding.StillHeadline) }

// End returns the headline that ends the alarm, without a duration.
func (a Alarm) End(nodes string) string {
	return a.text(nodes, func(f diagnosis.Finding) string { return f.EndHeadline(0) })
}

// Past returns the headline of an alarm that is already over, without a duration.
func (a Alarm) Past(nodes string) string {
	return a.text(nodes, func(f diagnosis.Finding) string { return strings.Replace(f.PastHeadline(0), " for a while", "", 1) })
}

// Why returns the cause in a few words, for one node.
func (a Alarm) Why() string { return a.text("", diagnosis.Finding.Brief) }

// Sentence returns Why as the start of a sentence.
func (a Alarm) Sentence() string { return words.Capitalize(a.Why()) }

// Reason returns Why as a table shows it.
func (a Alarm) Reason() string { return a.text("", diagnosis.Finding.Reason) }

// Caption returns Why as a chart shows it.
func (a Alarm) Caption() string { return a.finding.Cause.Caption() }

// Line returns the headline with the cause, as doctor prints it.
func (a Alarm) Line(nodes string) string {
	return a.text(nodes, func(f diagnosis.Finding) string { return f.Headline() + ": " + f.Brief() })
}

// Plugin returns Line as check_awa prints it.
func (a Alarm) Plugin(nodes string) string { return Plain(a.Line(nodes)) }

// Advice returns the advice with its server, as people read it, but without a final period.
func (a Alarm) Advice(nodes string) string {
	return a.text(nodes, func(f diagnosis.Finding) string { return f.Advice().WithoutPeriod() })
}

// Do returns the advice as JSON has it: without its server, and with its commands in backticks.
func (a Alarm) Do(nodes string) string {
	return a.text(nodes, func(f diagnosis.Finding) string { return f.Advice().Do })
}

// Pattern returns a regular expression for a text about one node or several, such as Offline. nodes is the expression
// for the subjects.
func Pattern(text func(nodes string) string, nodes string) string {
	const one, two = "<x>", "<x> and <y>"
	singular := strings.Fields(regexp.QuoteMeta(text(one)))
	plural := strings.Fields(regexp.QuoteMeta(strings.ReplaceAll(text(two), two, one)))
	for i, word := range singular {
		if len(plural) == len(singular) && plural[i] != word {
			singular[i] = "(?:" + word + "|" + plural[i] + ")"
		}
	}
	pattern := strings.Join(singular, " ")
	if len(plural) != len(singular) {
		pattern = "(?:" + pattern + "|" + strings.Join(plural, " ") + ")"
	}
	return strings.ReplaceAll(pattern, one, nodes)
}

// Plain expands contractions, as the output for monitoring systems does.
func Plain(text string) string { return contractions.Replace(text) }

var contractions = strings.NewReplacer("can't", "cannot", "won't", "will not", "n't", " not")

// several matches subjects that take a plural verb: a series, a range or the nodes of a label.
var several = regexp.MustCompile(` and |, |\d-[a-z]+\d| nodes`)

// text words the alarm for stand-in nodes, and then replaces their names with nodes.
func (a Alarm) text(nodes string, wordsOf func(diagnosis.Finding) string) string {
	f := a.finding
	n := awa.Node{Name: "<a>", Host: cmp.Or(a.host, "<a>"), UID: "a", Port: awa.DefaultPort}
	switch {
	case len(a.ports) == 1:
		n.Port = a.ports[0]
	case len(a.ports) > 1: // only a node without an agent has several
		n.UID = ""
		n = n.WithTCP(a.ports)
	}
	f.Nodes = slices.Repeat([]awa.Node{n}, max(a.count, 1))
	if several.MatchString(nodes) {
		n.Name = "<b>"
		f.Nodes = append(f.Nodes, n)
	}
	return strings.NewReplacer(words.ShellWord(f.Names()), nodes, f.Names(), nodes).Replace(wordsOf(f))
}
