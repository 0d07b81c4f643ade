package page

import (
	"fmt"
	"slices"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

const (
	// reachNames limits the agent names in one row, in bytes.
	reachNames = 64
	// maxLossyRows is how many lossy paths get a row of their own.
	maxLossyRows = 8
)

// reachTable says which agents reach a node. Agents with the same answer and no figures share a row.
type reachTable struct {
	Summary string // "all 7 agents that report"
	Rows    []reachRow
	Note    string // why there are no rows
}

type reachRow struct {
	Class         State
	Agents, Aside string
	Answer        string // "Yes"
	RTT, Loss     string // "" if not measured
	Reaches       bool
}

// reachAnswers has the row for each answer, in the order of the table.
var reachAnswers = []struct {
	reach report.Reach
	row   reachRow
}{
	{report.ReachNo, reachRow{Class: Down, Answer: "No"}},
	{report.ReachPoorly, reachRow{Class: Degraded, Answer: "Poorly", Reaches: true}},
	{report.ReachYes, reachRow{Class: Up, Answer: "Yes", Reaches: true}},
	{report.ReachUnknown, reachRow{Class: Noted, Answer: "No report"}},
	{report.ReachUnwatched, reachRow{Class: Noted, Answer: "Not watching it"}},
}

func (d NodeData) reachTable(node report.Row) reachTable {
	if node.NodeStatus.Node.IsOutboundOnly() {
		return reachTable{Note: "No agent tries: it is outbound-only, and reports to them instead."}
	}
	paths := d.Result.Reaches(node.NodeStatus)
	t := reachTable{Summary: reachSummary(paths), Note: "No other agent is on the node list yet."}
	for _, answer := range reachAnswers {
		var names []string
		ownRows := 0
		for _, path := range paths {
			switch {
			case path.Reach != answer.reach:
			case path.Agent == d.Agent:
				t.Rows = slices.Insert(t.Rows, 0, answer.row.forPath(path).forObserver(node))
			case path.Loss > 0 && ownRows < maxLossyRows:
				t.Rows = append(t.Rows, answer.row.forPath(path))
				ownRows++
			default:
				names = append(names, path.Agent)
			}
		}
		if len(names) > 0 {
			t.Rows = append(t.Rows, answer.row.forGroup(names))
		}
	}
	if row, ok := allPathsRow(node); ok {
		t.Rows = slices.Insert(t.Rows, 0, row)
	}
	return t
}

func (r reachRow) forPath(path report.AgentReach) reachRow {
	r.Agents = path.Agent
	if path.Loss > 0 {
		r.Loss = diagnosis.Percent(path.Loss)
	}
	return r
}

// forObserver adds this agent's figures. A node's loss covers all its paths, so only a loss of 0 is true of each.
func (r reachRow) forObserver(node report.Row) reachRow {
	r.Aside = "this agent"
	if !r.Reaches {
		return r
	}
	r.RTT = node.RTT
	if node.Loss != "" && node.NodeStatus.Loss.Percent == 0 {
		r.Loss = node.Loss
	}
	return r
}

func (r reachRow) forGroup(names []string) reachRow {
	r.Agents = words.Names(names, reachNames)
	if len(names) >= 10 {
		r.Aside = words.Count(len(names), "agent")
	}
	return r
}

// allPathsRow returns the row for a node's loss over all its paths. ok is false if there is no such loss.
func allPathsRow(node report.Row) (row reachRow, ok bool) {
	loss := node.NodeStatus.Loss
	if node.Loss == "" || loss.Percent == 0 {
		return row, false
	}
	row = reachRow{Agents: "All measured paths", Answer: "Yes", Loss: node.Loss, Reaches: true}
	if loss.Link != nil {
		row.Class = Degraded
		row.Answer = "Poorly"
		row.Aside = fmt.Sprintf("%d of %d lossy", loss.Link.SeenBy, loss.Link.Of)
	}
	return row, true
}

// reachSummary counts the agents that reach a node, among those that have an answer.
func reachSummary(paths []report.AgentReach) string {
	counts := map[report.Reach]int{}
	for _, path := range paths {
		counts[path.Reach]++
	}
	reach := counts[report.ReachYes] + counts[report.ReachPoorly]
	reporting := reach + counts[report.ReachNo]
	agents := words.Count(reporting, "reporting agent")
	switch {
	case reporting == 0:
		return ""
	case reach == 0:
		return "none of " + agents
	case reach == reporting && reach > 1:
		return "all " + agents
	}
	return fmt.Sprintf("%d of %s", reach, agents)
}
