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

// Text is a notification. Title is what happened, and Body is what to do.
type Text struct{ Title, Body string }

// Size limits of a Text in bytes. Pushover accepts 1024 bytes, and a mail line 998.
const (
	maxTitle = 160
	maxBody  = 900
	maxCause = 250
	maxNamed = 5 // nodes
)

// Test returns a Text that tests delivery.
func Test(agent string) Text {
	return Text{"Test of notifications from " + agent, "This message arrived, so alarms will. Nothing is wrong."}
}

// Drill returns t marked as a drill.
func (t Text) Drill() Text {
	return Text{"DRILL: " + t.Title, strings.TrimSpace(t.Body + "\nThis is a drill: nothing is wrong.")}
}

// markup replaces the characters that start markup or a mention in any service. No escape syntax works in all of
// them.
var markup = strings.NewReplacer("<", "(", ">", ")", "@ ", "@ ", "@", "@ ", "`", "'", "](", "] (", "&#", "& #",
	"*", "∗", "~~", "~ ~", "__", "_ _", "||", "| |")

// plain returns t cleaned, clipped and without markup.
func (t Text) plain() Text {
	var lines []string
	for line := range strings.SplitSeq(t.Body, "\n") {
		lines = append(lines, markup.Replace(awa.CleanText(line)))
	}
	return Text{clip(markup.Replace(awa.CleanText(t.Title)), maxTitle), clip(strings.Join(lines, "\n"), maxBody)}
}

// clip truncates text to most bytes, at a character boundary.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most-len("…")], "") + "…"
}

// TextOf formats a message. It includes ended problems only if resolved is set. It returns the zero Text if there
// is nothing to send.
func TextOf(m events.Message, resolved bool) Text {
	told, still := m.Events, len(m.Events) == 0
	if still {
		told = m.Open
	}
	var wrong, over []events.MessageEvent
	for _, e := range told {
		if e.Kind == awa.EventSettled { // only the verdict matters now
			e.Kind = awa.EventKind(e.Verdict)
		}
		if e.Severity != awa.SeverityOK {
			wrong = append(wrong, e)
		} else if resolved {
			over = append(over, e)
		}
	}
	all := slices.Concat(headsOf(wrong, still), endsOf(over))
	if len(all) == 0 {
		return Text{}
	}
	t := Text{Title: all[0]}
	if m.ClusterName != "" {
		t.Title = m.ClusterName + ": " + t.Title
	}
	lines := slices.Concat(all[1:], adviceOf(wrong, m.Agent))
	if m.Isolated && len(wrong) > 0 {
		lines = append(lines, m.Agent+" reaches no other server, so its own network may be the cause.")
	}
	lines = append(lines, fmt.Sprintf("%d of %d nodes are online.", m.Online, m.Nodes))
	for i := range lines { // keep untrusted text from adding lines
		lines[i] = awa.CleanText(lines[i])
	}
	t.Body = strings.Join(lines, "\n")
	return t
}

// namesOf joins names for a sentence, and returns the matching verb.
func namesOf(all []string) (names, verb string) {
	if len(all) == 1 {
		return all[0], "is"
	}
	if more := len(all) - maxNamed; more > 0 {
		return strings.Join(all[:maxNamed], ", ") + fmt.Sprintf(" and %d more", more), "are"
	}
	return awa.Series(all, "and"), "are"
}

// headline has the words that follow "NODE is" for a kind of problem.
type headline struct {
	kind  awa.EventKind
	words string
}

// headlines are sorted worst first.
var headlines = []headline{
	{awa.EventOffline, "offline"},
	{awa.EventMismatch, "not answering as the expected agent"},
	{awa.EventUnreachable, "unreachable from the leader"},
	{awa.EventFlapping, "going up and down"},
}

// headsOf returns the headlines: one for the nodes of each event kind, and one for each health code.
func headsOf(wrong []events.MessageEvent, still bool) (lines []string) {
	var codes []string
	names := map[awa.EventKind][]string{}
	for _, e := range wrong {
		if slices.ContainsFunc(headlines, func(h headline) bool { return h.kind == e.Kind }) {
			names[e.Kind] = append(names[e.Kind], e.Node)
			continue
		}
		head, _, _ := strings.Cut(codeText(e), ": ")
		codes = append(codes, head)
	}
	for _, h := range headlines {
		if names[h.kind] == nil {
			continue
		}
		who, verb := namesOf(names[h.kind])
		if still {
			verb += " still"
		}
		lines = append(lines, who+" "+verb+" "+h.words)
	}
	lines = append(lines, codes...)
	return lines[:min(len(lines), maxNamed)]
}

// codeText returns the message of a health code: what is wrong and what to do.
func codeText(e events.MessageEvent) string {
	if name, ok := e.Code.CheckName(); ok {
		return "check " + name + " on " + e.Node + " is " + e.Why
	}
	if e.Why != "" {
		return e.Why
	}
	return e.Code.Of(e.Node)
}

// adviceOf returns lines with the causes and remedies.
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

// sentence capitalizes s and ends it with a period.
func sentence(s string) string {
	first, size := utf8.DecodeRuneInString(s)
	if s = string(unicode.ToUpper(first)) + s[size:]; !strings.HasSuffix(s, ".") && !strings.HasSuffix(s, "…") {
		s += "."
	}
	return s
}

// remedyOf returns the first step to fix a node.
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

// endsOf describes the ended problems, nodes first: "web5 is back after 12 min".
func endsOf(over []events.MessageEvent) []string {
	var back, nodes, codes []string
	for _, e := range over {
		lasted := ""
		if d := time.Duration(max(e.Lasted, e.Away)); d > 0 {
			lasted = " after " + awa.Ago(d)
		}
		switch check, isCheck := e.Code.CheckName(); {
		case e.Kind == awa.EventMaintenance:
			nodes = append(nodes, e.Node+" is under maintenance")
		case isCheck:
			codes = append(codes, "over"+lasted+": check "+check+" on "+e.Node+" failed")
		case e.Code != "":
			was, _, _ := strings.Cut(e.Code.Of(e.Node), ": ")
			codes = append(codes, "over"+lasted+": "+was)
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
