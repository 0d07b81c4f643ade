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

// ElectionMost is how long the voters may have no leader for an election alone.
const ElectionMost = 10 * time.Second

// votersCondition reports whether the list can be edited, and whether it still could
// be after one more loss. Nothing is known before the first sweep, nor by an agent whose own fault it is that it
// reaches no other one.
func (a Agent) votersCondition() awa.Condition {
	voters := a.Voters
	switch {
	case !a.Swept, a.Isolated && ownFault("", a.Nodes) != "":
		return awa.Condition{}
	case len(voters) == 0 && a.noLeader(nil).Code == "": // it may be about to hear of them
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
	leaderless := a.noLeader(alive)
	switch need := Majority(len(voters)); {
	case len(alive) < need && len(alive)+len(otherKey) >= need:
		return awa.Condition{Code: awa.NoMajority, Text: fmt.Sprintf("the node list can't be changed here: %s "+
			"needed, and these have another key: %s: give all the same key file, and run systemctl reload awa-agent",
			awa.VotersText(need, len(voters)), strings.Join(otherKey, ", "))}
	case len(alive) < need:
		here := "" // where the network may be at fault
		if slices.ContainsFunc(a.Nodes, func(n awa.NodeStatus) bool {
			return slices.Contains(missing, n.Node.Name) && !n.AgentDown() && n.Goodbye == nil
		}) {
			here = a.Name
		}
		return awa.Condition{Code: awa.NoMajority, Text: "the node list can't be changed: " +
			LostMajority(len(voters), missing, here)}
	case leaderless.Code != "":
		return leaderless
	case len(alive) > need || agents < 3:
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.LastMajority, Text: lastMajority(alive, missing)}
}

// judgeVoters returns the names of the voters that are alive and of those that are not, and of
// those among the latter that run with another key.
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

// lastMajority says what to do when all voters that are alive are needed.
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

// noLeader says for how long no leader has been known, if that is long, and which voters may know
// why: those that are alive. An agent that others can't reach hears of no leader either, so it says nothing.
func (a Agent) noLeader(alive []string) awa.Condition {
	without := a.Leaderless
	if without <= ElectionMost || a.NotReached.Of > 0 {
		return awa.Condition{}
	}
	return awa.Condition{Code: awa.NoLeader, Text: fmt.Sprintf("the node list can't be changed: there has been no "+
		"leader for %v: check the logs of %s", without.Round(time.Second), cmp.Or(awa.Series(alive, "and"), "the voters"))}
}

// noVoter says that no agent which answers knows a voter, and which ones don't answer.
func noVoter(nodes []awa.NodeStatus) string {
	var missing []string
	for _, n := range nodes {
		if n.Node.UID != "" && n.Verdict != awa.Online {
			missing = append(missing, n.Node.Name)
		}
	}
	return NoVoter(missing)
}

// NoVoter says that no voter is known: those that are alive say so. missing are the agents that don't answer.
func NoVoter(missing []string) string {
	if len(missing) == 0 {
		return "no agent has a vote"
	}
	if more := len(missing) - namedMost; more > 0 {
		missing = append(missing[:namedMost:namedMost], fmt.Sprintf("%d more", more))
	}
	them := "them"
	if len(missing) == 1 {
		them = "it"
	}
	return fmt.Sprintf("no agent that answers has a vote. First check whether the network to %s is cut. If not, bring %s back",
		awa.Series(missing, "and"), them)
}

// LostMajority says what to do when so many of all voters are missing that the others are not a
// majority. here is the name of the agent that misses them, "" when they are known to be down.
func LostMajority(all int, missing []string, here string) string {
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
