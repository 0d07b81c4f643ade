package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
)

// Text is what a telephone shows. The Title says what happened, and the Body what to do.
type Text struct{ Title, Body string }

// How long the parts of a Text are at most, in bytes. Pushover takes 1024, and a mail lines of 998.
const (
	maxTitle = 160
	maxBody  = 900
	maxCause = 250
	maxNamed = 5 // nodes
)

// Test is a Text that only shows that notifications arrive.
func Test(agent string) Text {
	return Text{"Test of notifications from " + agent, "This message arrived, so alarms will. Nothing is wrong."}
}

// Drill marks a Text that tells what did not happen.
func (t Text) Drill() Text {
	return Text{"DRILL: " + t.Title, strings.TrimSpace(t.Body + "\nThis is a drill: nothing is wrong.")}
}

// markup has what begins markup or calls people in any of the services, and what is in its place. There is no
// escape that all of them know.
var markup = strings.NewReplacer("<", "(", ">", ")", "@ ", "@ ", "@", "@ ", "`", "'", "](", "] (", "&#", "& #",
	"*", "∗", "~~", "~ ~", "__", "_ _", "||", "| |")

// plain returns a Text that is the same in a service that knows markup.
func (t Text) plain() Text {
	var lines []string
	for line := range strings.SplitSeq(t.Body, "\n") {
		lines = append(lines, markup.Replace(awa.CleanText(line)))
	}
	return Text{clip(markup.Replace(awa.CleanText(t.Title)), maxTitle), clip(strings.Join(lines, "\n"), maxBody)}
}

// clip cuts a text between two characters.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most-len("…")], "") + "…"
}

// TextOf says what a message tells, for a Target that wants to know what is over, or not. It is the zero Text when there
// is nothing to say.
func TextOf(m events.Message, resolved bool) Text {
	wrong, over := m.Events, []events.MessageEvent{}
	still := len(wrong) == 0
	if still {
		wrong = m.Open
	} else {
		isOver := func(e events.MessageEvent) bool { return e.Severity == awa.SeverityOK }
		if resolved {
			over = slices.DeleteFunc(slices.Clone(wrong), func(e events.MessageEvent) bool { return !isOver(e) })
		}
		wrong = slices.DeleteFunc(slices.Clone(wrong), isOver)
	}
	heads, advice := headsOf(wrong, still), adviceOf(wrong, m.Agent)
	ends := endsOf(over)
	all := slices.Concat(heads, ends)
	if len(all) == 0 {
		return Text{}
	}
	t := Text{Title: all[0]}
	if m.ClusterName != "" {
		t.Title = m.ClusterName + ": " + t.Title
	}
	lines := slices.Concat(all[1:], advice)
	if m.Isolated && len(wrong) > 0 {
		lines = append(lines, m.Agent+" reaches no other server, so its own network may be the cause.")
	}
	lines = append(lines, fmt.Sprintf("%d of %d nodes are online.", m.Online, m.Nodes))
	for i := range lines { // nobody outside adds a line
		lines[i] = awa.CleanText(lines[i])
	}
	t.Body = strings.Join(lines, "\n")
	return t
}

// namesOf lists names for a sentence, and returns its verb.
func namesOf(all []string) (names, verb string) {
	if len(all) == 1 {
		return all[0], "is"
	}
	if more := len(all) - maxNamed; more > 0 {
		return strings.Join(all[:maxNamed], ", ") + fmt.Sprintf(" and %d more", more), "are"
	}
	return awa.Series(all, "and"), "are"
}

// headsOf says what is wrong: one line for the nodes of each kind, and one for each health code.
func headsOf(wrong []events.MessageEvent, still bool) (lines []string) {
	var kinds []awa.EventKind
	names := map[awa.EventKind][]string{}
	for _, e := range wrong {
		if e.Code != "" {
			continue
		}
		if names[e.Kind] == nil {
			kinds = append(kinds, e.Kind)
		}
		names[e.Kind] = append(names[e.Kind], e.Node)
	}
	slices.SortStableFunc(kinds, func(a, b awa.EventKind) int { return rank(a) - rank(b) })
	for _, kind := range kinds {
		who, verb := namesOf(names[kind])
		if still {
			verb += " still"
		}
		lines = append(lines, who+" "+verb+" "+wordOf(kind))
	}
	for _, e := range wrong {
		if e.Code != "" {
			head, _, _ := strings.Cut(codeText(e), ": ")
			lines = append(lines, head)
		}
	}
	return lines[:min(len(lines), maxNamed)]
}

// codeText is the sentence of a health code: what is wrong, and what to do.
func codeText(e events.MessageEvent) string {
	if name, ok := e.Code.CheckName(); ok {
		return "check " + name + " on " + e.Node + " is " + e.Why
	}
	if e.Why != "" {
		return e.Why
	}
	return e.Code.Of(e.Node)
}

// rank is where a kind comes: what is worst first.
func rank(kind awa.EventKind) int {
	return -slices.Index([]awa.EventKind{awa.EventUnreachable, awa.EventMismatch, awa.EventOffline}, kind)
}

// wordOf is what a node is, after "is".
func wordOf(kind awa.EventKind) string {
	switch kind {
	case awa.EventMismatch:
		return "no agent of this cluster"
	case awa.EventUnreachable:
		return "unreachable from the leader"
	case awa.EventFlapping:
		return "going up and down"
	}
	return string(kind)
}

// adviceOf says why, and what to do.
func adviceOf(wrong []events.MessageEvent, agent string) (lines []string) {
	nodes := 0
	for _, e := range wrong {
		if e.Code == "" {
			nodes++
		}
	}
	if nodes > 2 {
		lines = append(lines, "Look at what they share: power, switch, network.")
	}
	for _, e := range wrong[:min(len(wrong), maxNamed)] {
		if e.Code != "" {
			if _, advice, found := strings.Cut(codeText(e), ": "); found {
				lines = append(lines, sentence(clip(advice, maxCause)))
			}
			continue
		}
		if nodes > 2 {
			continue
		}
		why := strings.ReplaceAll(e.Why, "this agent", agent)
		if nodes > 1 && why != "" {
			why = e.Node + ": " + why
		}
		if why != "" {
			lines = append(lines, sentence(clip(why, maxCause)))
		}
		lines = append(lines, remedyOf(e, agent))
	}
	return lines
}

// sentence makes one of words that stand behind a colon elsewhere.
func sentence(s string) string {
	first, size := utf8.DecodeRuneInString(s)
	if s = string(unicode.ToUpper(first)) + s[size:]; !strings.HasSuffix(s, ".") && !strings.HasSuffix(s, "…") {
		s += "."
	}
	return s
}

// remedyOf is what to do first about a node.
func remedyOf(e events.MessageEvent, agent string) string {
	server := e.Node
	if e.Host != "" && !strings.EqualFold(e.Host, e.Node) {
		server += " (" + e.Host + ")"
	}
	switch {
	case strings.HasPrefix(e.Why, awa.NotRunning),
		strings.HasPrefix(e.Why, "its agent was stopped") && !strings.Contains(e.Why, "the server is"):
		return "Start its agent: run systemctl start awa-agent on " + server + "."
	case e.Kind == awa.EventOffline && strings.Contains(e.Why, awa.PortClosed):
		return "Start the service on " + server + "."
	case e.Kind == awa.EventMismatch:
		return "Run awa-agent doctor on " + server + "."
	case e.Kind == awa.EventUnreachable:
		return "Check the network between " + agent + " and " + server + "."
	}
	return "Check the power and the network of " + server + "."
}

// endsOf says what is over, nodes first: "web5 is back after 12 min".
func endsOf(over []events.MessageEvent) []string {
	var back, nodes, codes []string
	for _, e := range over {
		lasted := ""
		if d := time.Duration(max(e.Lasted, e.Away)); d > 0 {
			lasted = " after " + awa.Ago(d)
		}
		switch check, isCheck := e.Code.CheckName(); {
		case isCheck && e.Kind != awa.EventMaintenance:
			codes = append(codes, "over"+lasted+": check "+check+" on "+e.Node+" failed")
		case e.Code != "" && e.Kind != awa.EventMaintenance:
			was, _, _ := strings.Cut(e.Code.Of(e.Node), ": ")
			codes = append(codes, "over"+lasted+": "+was)
		case e.Kind == awa.EventMaintenance:
			nodes = append(nodes, e.Node+" is under maintenance")
		case e.Kind == awa.EventRemoved:
			nodes = append(nodes, e.Node+" is off the node list")
		case e.Kind == awa.EventRebooted:
			nodes = append(nodes, e.Node+" has rebooted, and is online")
		default:
			back = append(back, e.Node)
			nodes = append(nodes, e.Node+" is back"+lasted)
		}
	}
	if len(back) > maxNamed {
		names, verb := namesOf(back)
		return []string{names + " " + verb + " back"}
	}
	lines := slices.Concat(nodes, codes)
	return lines[:min(len(lines), maxNamed)]
}
