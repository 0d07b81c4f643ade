package report

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// Limits on texts for people, in bytes.
const (
	// maxText is the longest sentence. NRPE v2 cuts a plugin's output at 1,023; the rest
	// is for the prefix and the perfdata.
	maxText = 700
	// maxOnlyWhy bounds any one name, address or reason (see safe), maxWhy a reason among several.
	maxOnlyWhy = 400
	maxWhy     = 100
	// maxNames limits the node names for one problem, so that an alert is readable on a phone. maxRowName limits them
	// in a row of the table, and for one of several causes.
	maxNames   = 60
	maxRowName = 28
)

// few is how many nodes, causes or checks are listed individually.
const few = 3

// Text returns the result in one sentence of at most 700 bytes, safe for a monitoring
// system's line (see plain): what is wrong first, and how many nodes are online last.
//
//	web5 offline: server up, agent not running (4 of 5 online)
//	web2, web3 offline: no answer. Disk of web4 full (3 of 5 online)
//	3 of 300 offline: app042 agent not running, app121 no answer, app234 name unknown
//	4 nodes online, 1 in maintenance
func (r Result) Text() string { return r.text(maxText) }

// text is Text in at most room bytes.
func (r Result) text(room int) string {
	switch {
	case r.sentence != "":
		return clip(r.clusterPrefix()+plain(r.sentence), room)
	case r.Status == nil && len(r.Failures) == 0:
		return "no agent was asked"
	case r.Status == nil:
		return clip("no status: agent "+failuresText(r.Failures), room)
	}
	var parts []string
	total := r.howMany()
	if r.named && len(r.Status.Nodes) == 1 { // a host check
		total = r.nodeText(r.Status.Nodes[0])
	}
	if r.State == OK && r.problems() == 0 {
		total, parts = "", append(parts, total)
	}
	for _, f := range r.findings {
		if parts = append(parts, f.text); f.counts {
			total = ""
		}
	}
	if text := r.viewLeftOut(); text != "" && !r.Status.Isolated { // an isolated agent's view was not preferred
		parts = append(parts, text)
	}
	if text := r.mayBeCutOff(); text != "" && r.unconfirmed() && r.ownFault() == "" {
		parts = append(parts, text)
	}
	if total != "" {
		total = " (" + unbracketed.Replace(total) + ")"
	}
	return clip(unbracketed.Replace(r.clusterPrefix()+strings.Join(parts, ". ")), room-len(total)) + total
}

// unbracketed removes parentheses, which a sentence has only around its final count.
var unbracketed = strings.NewReplacer(" (", ", ", "(", "", ")", "")

// inBrackets matches an error's parenthesized details.
var inBrackets = regexp.MustCompile(` ?\([^()]*\)`)

// brief removes parenthesized details from an error. It keeps a final one, which is often the cause.
func brief(err string) string {
	if i := strings.LastIndex(err, " ("); i >= 0 && strings.HasSuffix(err, ")") {
		err = err[:i] + ": " + err[i+2:len(err)-1]
	}
	return unbracketed.Replace(plain(inBrackets.ReplaceAllString(err, "")))
}

// withoutAdvice returns the first part of a message of the form "what is wrong: what to do".
func withoutAdvice(message string) string {
	what, _, _ := strings.Cut(message, ": ")
	return what
}

// clusterPrefix returns "NAME: ", or "" if the cluster has no name.
func (r Result) clusterPrefix() string {
	if r.Status == nil || r.Status.ClusterName == "" {
		return ""
	}
	return safe(r.Status.ClusterName) + ": "
}

// howMany says how many nodes are online: "4 of 5 online, 1 in maintenance".
func (r Result) howMany() string {
	c := r.Counts
	text := countText(c.Nodes, "node") + " online"
	switch {
	case c.Nodes == 0:
		return countText(c.Maintenance, "node") + " in maintenance"
	case c.Online < c.Nodes:
		text = fmt.Sprintf("%d of %d online", c.Online, c.Nodes)
	}
	if c.Maintenance > 0 {
		text += fmt.Sprintf(", %d in maintenance", c.Maintenance)
	}
	return text
}

// viewText returns advice if the queried agent's view may be wrong, and otherwise "".
func (r Result) viewText() string {
	if fault := r.ownFault(); fault != "" {
		return fault
	}
	alone := r.asked() + " reaches no other agent"
	switch also, other := r.alsoIsolated(), r.viewLeftOut(); {
	case !r.unanswered:
		return ""
	case also != "":
		return alone + ", and neither does " + also + ": check the network of both"
	case other != "":
		return alone + ", and " + other
	case len(r.Failures) > 0:
		return alone + ", and the others that were asked do not answer"
	}
	return alone + ": ask a second agent (-H), and if that answers, check the network of " + r.asked()
}

// viewLeftOut names the first agent whose view is not used, and says why. It returns "" if there is none.
func (r Result) viewLeftOut() string {
	for _, f := range r.Failures {
		if why, ok := errors.AsType[unusedView](f.Err); ok {
			return safe(f.Agent) + " " + string(why)
		}
	}
	return ""
}

// asked returns the name of the queried agent, whose view the result shows.
func (r Result) asked() string {
	return cmp.Or(safe(r.Status.Agent), "the agent asked")
}

// ownFault returns the queried agent's awa.Isolated text if the fault is its own: it reaches no other agent although
// they are running, or it can't resolve their names. Otherwise it returns "".
func (r Result) ownFault() string {
	i := slices.IndexFunc(r.Status.Health, func(c awa.Condition) bool { return c.Code == awa.Isolated })
	if i < 0 || !slices.ContainsFunc(r.all, func(n awa.NodeStatus) bool { return n.Node.UID != "" && missedAlone(n) }) {
		return ""
	}
	return safe(r.Status.Health[i].Text)
}

// missedAlone reports whether only the queried agent is known to miss a node.
func missedAlone(n awa.NodeStatus) bool { return n.Verdict == awa.Unreachable || unresolved(n) }

// unresolved reports whether a node is offline only because the agent asked can't resolve its name, and nobody else
// was asked.
func unresolved(n awa.NodeStatus) bool {
	return n.Verdict == awa.Offline && n.Stage == awa.StageResolve && n.Asked+n.Told == 0
}

// unconfirmed reports whether the nodes may be silent only to the queried agent: the check has no failures from other
// agents, or another agent answered and is cut off too.
func (r Result) unconfirmed() bool { return len(r.Failures) == 0 || r.alsoIsolated() != "" }

// alsoIsolated returns the address of another queried agent that reaches no other agent, or "".
func (r Result) alsoIsolated() string {
	i := slices.IndexFunc(r.Failures, func(f Failure) bool { return errors.Is(f.Err, ErrIsolated) })
	if i < 0 {
		return ""
	}
	return safe(r.Failures[i].Agent)
}

// nodeText describes a node, "web1 online, 0.2 ms". It returns "" for a problem node.
func (r Result) nodeText(n awa.NodeStatus) string {
	if r.problem(n) {
		return ""
	}
	status, _ := r.statusOf(n)
	text := nodeName(n.Node.Name) + " " + strings.ToLower(status)
	if n.Verdict == awa.Online {
		text += ", " + spanText(n.RTT)
	}
	if n.Node.InMaintenance(r.at) {
		text += ", " + r.maintenanceText(n.Node)
	}
	return text
}

// failuresText names the agents that gave no status: "web1:25483 refuses connections".
func failuresText(all []Failure) string {
	return strings.Join(each(all, func(f Failure) string {
		if f.Err.Error() == string(awa.StageConnect)+": "+awa.Refused {
			return safe(f.Agent) + " refuses connections"
		}
		return safe(f.Agent) + ": " + clip(brief(f.Err.Error()), maxOnlyWhy/len(all)+maxWhy)
	}), ", ")
}

// countText returns "1 node" or "3 nodes".
func countText[N int | uint64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
