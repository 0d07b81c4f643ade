package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

// Majority returns how many of all voters must agree on an edit.
func Majority(voters int) int { return voters/2 + 1 }

// ElectionMost is the longest time without a leader that a normal election explains.
const ElectionMost = 10 * time.Second

// WhyNoLeader returns why the voters don't decide an edit, and what to do. lost is false if enough of them seem alive.
func (a Agent) WhyNoLeader() (why string, lost bool) {
	var silent []string
	for _, n := range a.Nodes {
		if n.Verdict != awa.Online && slices.Contains(a.Voters, n.Node.UID) {
			silent = append(silent, n.Node.Name)
		}
	}
	switch fault, c := ownFault(a.Name, a.Nodes), a.votersCondition(); {
	case a.Isolated && fault != "":
		return fault, true
	case a.Swept && len(a.Voters) == 0:
		return noVoter(a.Nodes), true
	case c.Code == awa.NoMajority:
		_, why, _ = strings.Cut(c.Text, ": ")
		return why, true
	case len(silent) > 0:
		why = ", and " + a.Name + " does not reach " + awa.Series(silent, "or")
	}
	return "the voters have no leader yet" + why + "; try again in a few seconds", false
}

// votersCondition returns a condition if the list can't be edited, or couldn't be after one more lost voter. It
// returns none before the first sweep, or if this agent is isolated by its own fault.
func (a Agent) votersCondition() awa.Condition {
	voters := a.Voters
	switch {
	case !a.Swept, a.Isolated && ownFault("", a.Nodes) != "":
		return awa.Condition{}
	case len(voters) == 0 && a.noLeader(nil).Code == "": // it may learn of them soon
		return awa.Condition{}
	case len(voters) == 0:
		return awa.Condition{Code: awa.NoMajority, Text: "the node list can't be changed: " + noVoter(a.Nodes)}
	}
	alive, missing, otherKey := a.judgeVoters()
	agents := 0
	for _, n := range a.Nodes {
		if n.Node.UID != "" {
			agents++
		}
	}
	leaderless, emptied := a.noLeader(alive), a.emptiedVoters()
	switch need := Majority(len(voters)); {
	case len(alive) < need && len(alive)+len(otherKey) >= need:
		return awa.Condition{Code: awa.NoMajority, Text: fmt.Sprintf("the node list can't be changed here: %s "+
			"needed, and these have another key: %s: give all the same key file, and run systemctl reload awa-agent",
			awa.VotersText(need, len(voters)), strings.Join(otherKey, ", "))}
	case len(voters)-len(emptied) < need:
		return awa.Condition{Code: awa.NoMajority, Text: fmt.Sprintf("the node list can't be changed: %s needed, but "+
			"the data of %s is lost", awa.VotersText(need, len(voters)), awa.Series(emptied, "and"))}
	case len(alive) < need:
		here := "" // set if the network may be at fault
		if slices.ContainsFunc(a.Nodes, func(n awa.NodeStatus) bool {
			return slices.Contains(missing, n.Node.Name) && !n.AgentDown() && n.Goodbye == nil
		}) {
			here = a.Name
		}
		return awa.Condition{Code: awa.NoMajority, Text: "the node list can't be changed: " +
			lostMajority(len(voters), missing, here)}
	case leaderless.Code != "":
		return leaderless
	case len(alive) > need || agents < 3:
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.LastMajority, Text: lastMajority(alive, missing)}
}

// judgeVoters returns the names of the live voters, the missing voters, and the missing voters that use another
// key.
func (a Agent) judgeVoters() (alive, missing, otherKey []string) {
	for _, uid := range a.Voters {
		lives, locked := uid == a.UID, false
		if i := slices.IndexFunc(a.Nodes, func(n awa.NodeStatus) bool { return n.Node.UID == uid }); i >= 0 {
			n := a.Nodes[i]
			lives = lives || n.Verdict == awa.Online || n.Verdict == awa.Unreachable || n.Verdict == awa.Unjudged
			locked = n.Verdict == awa.Mismatch && n.Stage == awa.StageTLS
		}
		name := a.NameOf(uid)
		if lives {
			alive = append(alive, name)
		} else {
			missing = append(missing, name)
		}
		if locked {
			otherKey = append(otherKey, name)
		}
	}
	slices.Sort(alive)
	slices.Sort(missing)
	slices.Sort(otherKey)
	return alive, missing, otherKey
}

// emptiedVoters returns the names of the voters whose agents run again without their data, and so without their votes.
func (a Agent) emptiedVoters() (names []string) {
	for _, n := range a.Nodes {
		if n.LostData() && slices.Contains(a.Voters, n.Node.UID) {
			names = append(names, n.Node.Name)
		}
	}
	return names
}

// lastMajority returns the advice for when every live voter is needed.
func lastMajority(alive, missing []string) string {
	text := "the node list can be changed only while " + awa.Series(alive, "and")
	switch {
	case len(alive) == 1:
		return text + " runs: keep it running until there are three voters"
	case len(missing) == 0:
		return text + " run: keep them running until there are three voters"
	}
	return text + " run: bring " + awa.Series(missing, "or") + " back before you stop another agent"
}

// noLeader returns a NoLeader condition, which refers to the live voters' logs, after ElectionMost without a
// leader. It returns none if others can't reach this agent, because it would not hear from a leader anyway.
func (a Agent) noLeader(alive []string) awa.Condition {
	without := a.Leaderless
	if without <= ElectionMost || a.NotReached.Of > 0 {
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.NoLeader, Text: fmt.Sprintf("the node list can't be changed: there has been no "+
		"leader for %v: check the logs of %s", without.Round(time.Second), cmp.Or(awa.Series(alive, "and"), "the voters"))}
}

// noVoter returns the message for when no reachable agent is a voter.
func noVoter(nodes []awa.NodeStatus) string {
	var missing []string
	for _, n := range nodes {
		if n.Node.UID != "" && n.Verdict != awa.Online {
			missing = append(missing, n.Node.Name)
		}
	}
	if len(missing) == 0 {
		return "no agent has a vote"
	}
	them := "them"
	if len(missing) == 1 {
		them = "it"
	}
	return fmt.Sprintf("no agent that answers has a vote. First check whether the network to %s is cut. If not, bring %s back",
		SomeOf(missing), them)
}

// lostMajority returns the message for when too many voters are missing for a majority. here is the name of the
// agent that can't reach them, or "" if they are known to be down.
func lostMajority(all int, missing []string, here string) string {
	need := Majority(all)
	lack := need - (all - len(missing))
	them, back := "them", fmt.Sprintf("%d of them", lack)
	switch {
	case len(missing) == 1:
		them, back = "it", "it"
	case lack == 1:
		back = "one of them"
	case lack == len(missing):
		back = "them"
	}
	text := fmt.Sprintf("%s needed, but no answer from %s. ", awa.VotersText(need, all), strings.Join(missing, ", "))
	if here != "" {
		text += fmt.Sprintf("First check whether the network between %s and %s is cut. If not, bring %s back", here, them, back)
	} else {
		text += "Bring " + back + " back"
	}
	return text
}
