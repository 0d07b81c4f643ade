package awa

import (
	"cmp"
	"fmt"
	"slices"
)

// HealthCode names a condition of the cluster or of an agent, as against one
// of a node. The manual has a section for each.
type HealthCode string

// The health codes.
const (
	// NoMajority: too few voters are alive to decide an edit.
	NoMajority HealthCode = "NO_MAJORITY"
	// NoLeader: the voters have not elected a leader.
	NoLeader HealthCode = "NO_LEADER"
	// LastMajority: one more lost voter stops edits.
	LastMajority HealthCode = "LAST_MAJORITY"
	// DiskFull: an agent can't write, because its disk has no room.
	DiskFull HealthCode = "DISK_FULL"
	// DiskReadOnly: an agent can't write, because its disk takes no writes.
	DiskReadOnly HealthCode = "DISK_READONLY"
	// DataDamaged: an agent found that its files are not what it wrote.
	DataDamaged HealthCode = "DATA_DAMAGED"
	// Diverged: an agent's list contradicts that of the cluster.
	Diverged HealthCode = "DIVERGED"
	// OtherHistory: an agent follows another history of the same cluster.
	OtherHistory HealthCode = "OTHER_HISTORY"
	// OtherCluster: an agent with our key belongs to another cluster.
	OtherCluster HealthCode = "OTHER_CLUSTER"
	// Duplicate: two agents claim one node.
	Duplicate HealthCode = "DUPLICATE"
	// Unlisted: an agent with our key is not on the list.
	Unlisted HealthCode = "UNLISTED"
	// NotReached: others can't reach an agent at the address that it registered.
	NotReached HealthCode = "NOT_REACHED"
	// OldList: the agent asked knows that another one has changes that its own list lacks.
	OldList HealthCode = "OLD_LIST"
	// SetAside: an agent has saved changes to a file that only it had, and nobody has dealt with them.
	SetAside HealthCode = "SET_ASIDE"
	// NotNotified: an agent can't notify people of what happened.
	NotNotified HealthCode = "NOT_NOTIFIED"
	// OtherName: the list has an agent under the name that its server had before.
	OtherName HealthCode = "OTHER_NAME"
	// Isolated: the agent asked reaches no other one.
	Isolated HealthCode = "ISOLATED"
	// ClockSkew: the clock of an agent differs from that of the agent asked.
	ClockSkew HealthCode = "CLOCK_SKEW"
	// Behind: the list of an agent lacks changes.
	Behind HealthCode = "BEHIND"
	// NoKey: the agent asked has no key.
	NoKey HealthCode = "NO_KEY"
)

// Severity is how bad a condition is unless a user says otherwise: "ok",
// "warning" or "critical".
type Severity string

// The severities.
const (
	SeverityOK       Severity = "ok"
	SeverityWarning  Severity = "warning"
	SeverityCritical Severity = "critical"
)

// healthCode is what there is to say of a code by default.
type healthCode struct {
	code     HealthCode
	severity Severity
	text     string // what it means of an agent, whose name stands for %s
}

// healthCodes are all codes, in the order in which they are reported.
var healthCodes = []healthCode{
	{OtherCluster, SeverityCritical, "%s belongs to another cluster. If this lasts a minute, compare awa-agent " +
		"node list on both sides. Stop the wrong agent, move its data directory away and start it with join"},
	{OtherHistory, SeverityCritical, "%s uses a different copy of the node list. If this lasts a minute, stop the " +
		"wrong agent, move its data directory away and start it with join"},
	{Diverged, SeverityCritical, "the node list of %s conflicts with the cluster: it saves its own changes to a " +
		"file and then recovers"},
	{DataDamaged, SeverityCritical, "a file of %s is damaged: stop its agent, move its data directory away and " +
		"start it with join"},
	{Duplicate, SeverityCritical, "%s says that another agent claims its node: stop the one that is wrong"},
	{DiskFull, SeverityCritical, "the disk of %s is full, so it misses changes: free disk space"},
	{DiskReadOnly, SeverityCritical, "%s can't write to its disk, so it misses changes: check the disk and its mounts"},
	{NoMajority, SeverityWarning, "%s reaches no majority of the voters: the node list can't be changed"},
	{NoLeader, SeverityWarning, "%s knows no leader: the node list can't be changed"},
	{NotReached, SeverityWarning, "other agents can't reach %s at its listed address: correct its my_host, " +
		"my_port or firewall"},
	{Unlisted, SeverityWarning, "%s says that it is not on the list: stop it, or add its node with awa-agent node add"},
	{NotNotified, SeverityWarning, "%[1]s can't send notifications: run awa-agent doctor --notify on %[1]s"},
	{OldList, SeverityWarning, "the node list of %s is old: if this lasts, check its log"},
	{SetAside, SeverityOK, "%s saved changes that only it had to a file: its own check_awa names the file"},
	{OtherName, SeverityOK, "the server of %s has another name now: check_awa there says how to change the list"},
	{LastMajority, SeverityOK, "%s reports that one more lost voter blocks changes"},
	{Isolated, SeverityOK, "%s reaches no other agent: if they are running, check its network"},
	{ClockSkew, SeverityOK, "the clocks of %s and the agent asked differ: check NTP on both"},
	{Behind, SeverityOK, "the node list of %s lacks changes: if this lasts, check its log"},
	{NoKey, SeverityOK, "%s has no key, so anyone can change the node list: run awa-agent key new, copy the file " +
		"to all servers and run systemctl reload awa-agent on each"},
}

// HealthCodes are all codes that this program knows, the gravest first.
func HealthCodes() []HealthCode {
	all := make([]HealthCode, len(healthCodes))
	for i, h := range healthCodes {
		all[i] = h.code
	}
	return all
}

// Quiet reports whether a plugin's line leaves the code out unless a state was set for
// it: it has said the same with other words, it is the same at each check, or it is over without anybody's help.
func (c HealthCode) Quiet() bool {
	return c == Isolated || c == ClockSkew || c == Behind || c == NoKey || c == LastMajority
}

// Severity is that of the code by default. One that this program does not know
// is of a later version, and may matter: it is a warning.
func (c HealthCode) Severity() Severity {
	if i := c.index(); i >= 0 {
		return healthCodes[i].severity
	}
	return SeverityWarning
}

// Of is the sentence about another agent that reports this code of itself.
func (c HealthCode) Of(agent string) string {
	if i := c.index(); i >= 0 {
		return fmt.Sprintf(healthCodes[i].text, agent)
	}
	return fmt.Sprintf("%s reports %s: see the manual of its version", agent, c)
}

func (c HealthCode) index() int {
	return slices.IndexFunc(healthCodes, func(h healthCode) bool { return h.code == c })
}

// Condition is a health code that holds now.
type Condition struct {
	Code HealthCode `json:"code"`
	// Agent is the name of the agent that it is about, "" when it is about the
	// cluster.
	Agent string `json:"agent,omitempty"`
	// Text is one sentence: what is wrong, and what to do.
	Text string `json:"text"`
}

// MaxConditions is how many an answer may hold, and how many codes a ping.
const MaxConditions = 64

func (c Condition) check() error {
	return cmp.Or(
		checkWord("the code of a health condition", string(c.Code), false),
		checkNameIn("the agent of a health condition", c.Agent, true),
	)
}

// VotersText is the subject of a sentence on how many of all voters are needed, with its
// verb: "2 of 3 voters are".
func VotersText(need, all int) string {
	if all == 1 {
		return "the only voter is"
	}
	return fmt.Sprintf("%d of %d voters are", need, all)
}
