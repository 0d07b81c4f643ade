package page

import (
	"cmp"
	"fmt"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

const (
	// reachNames limits the agent names in one row, in bytes.
	reachNames = 64
	// maxLossyRows is how many lossy paths get a row of their own.
	maxLossyRows = 8
	// maxMeasuredRows is how many paths of the matrix get a row of their own.
	maxMeasuredRows = 50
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
	IsUnlisted    bool // its agents have figures, for which there is no room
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
	measured := d.measuredRows(node.Name)
	t := reachTable{Rows: limitRows(measured), Note: "No other agent is on the node list yet."}
	rowOf := func(agent string) int {
		return slices.IndexFunc(measured, func(r reachRow) bool { return r.Agents == agent })
	}
	for i, path := range paths {
		if at := rowOf(path.Agent); at >= 0 {
			paths[i].Reach = report.ReachNo
			if measured[at].Reaches {
				paths[i].Reach = report.ReachYes
			}
		}
	}
	t.Summary = reachSummary(paths)
	paths = slices.DeleteFunc(paths, func(path report.AgentReach) bool { return rowOf(path.Agent) >= 0 })
	hasLossyLink := node.NodeStatus.Loss != nil && node.NodeStatus.Loss.Link != nil
	// While its own probe of a node without an agent succeeds, an agent asks no other.
	isOwnResult := node.NodeStatus.Node.Kind().IsCounted() && node.NodeStatus.Verdict == awa.Online &&
		len(node.NodeStatus.ReportedBy) == 0
	for _, answer := range reachAnswers {
		if hasLossyLink && answer.reach == report.ReachYes { // without a figure, the path is not known to be good
			answer.row.Class = Noted
		}
		if isOwnResult && answer.reach == report.ReachUnknown {
			answer.row.Answer = "Not asked"
		}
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

// measuredRows returns a row for each path to a node that has figures or doesn't work, the worst first.
func (d NodeData) measuredRows(node string) (rows []reachRow) {
	back := map[string]report.MatrixPath{} // the lossy paths from the node, by their end
	for _, p := range d.Paths {
		if p.From == node && p.State == report.PathLossy {
			back[p.To] = p
		}
	}
	for _, p := range d.Paths {
		isMeasured := p.RTT > 0 || p.State == report.PathBroken || p.State == report.PathClosed
		if p.To != node || !isMeasured {
			continue
		}
		row := reachRow{Class: pathStates[p.State], Agents: p.From, Answer: pathAnswers[p.State], Reaches: p.Reachable}
		if p.From == d.Agent {
			row.Aside = "this agent"
		}
		if p.Reachable {
			row.RTT, row.Loss = p.Texts()
			row.RTT += " ms"
		}
		if reverse, isLossy := back[p.From]; isLossy && p.State == report.PathUp {
			_, loss := reverse.Texts()
			row.Class = Degraded
			row.Answer = pathAnswers[report.PathLossy]
			row.Loss = cmp.Or(row.Loss, "–") + ", back " + loss
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b reachRow) int { return cmp.Compare(a.Class.rank(), b.Class.rank()) })
	return rows
}

var pathAnswers = map[report.PathState]string{
	report.PathBroken: "No, the path is broken", report.PathLossy: "Poorly", report.PathUp: "Yes", report.PathClosed: "Closed",
}

// limitRows returns the first rows, and one more for each answer among the others.
func limitRows(rows []reachRow) []reachRow {
	limited := slices.Clone(rows[:min(maxMeasuredRows, len(rows))])
	for rest := rows[len(limited):]; len(rest) > 0; {
		group := reachRow{Class: rest[0].Class, Answer: rest[0].Answer, Reaches: rest[0].Reaches, IsUnlisted: true}
		var names []string
		for len(rest) > 0 && rest[0].Class == group.Class {
			names = append(names, rest[0].Agents)
			rest = rest[1:]
		}
		limited = append(limited, group.forGroup(names))
	}
	return limited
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
