package sites

import "fmt"

// This file has the matrix of sites, whose cells are lines.

// maxSites is the most sites in a matrix.
const maxSites = 50

// Grid returns the lines by the indexes of From and To in l.All. A line without a known path is the zero Line, and one
// from or to an offline site is down. Grid returns nil for fewer than two sites, and for too many to read.
func (p *Pool) Grid(l Layout) [][]Line {
	if len(l.All) < 2 || len(l.All) > maxSites {
		return nil
	}
	grid := make([][]Line, len(l.All))
	for i, from := range l.All {
		grid[i] = make([]Line, len(l.All))
		for j, to := range l.All {
			if from.Offline > 0 || to.Offline > 0 {
				grid[i][j] = Line{From: from.Name, To: to.Name, Down: from.Size() * to.Size()}
			} else if t := p.tallyOf(from.Agents[0].Name, to.Agents[0].Name); t != nil {
				grid[i][j] = t.line()
			}
		}
	}
	return grid
}

// tallyOf returns the line of the path between two agents, or nil if it has no paths.
func (p *Pool) tallyOf(from, to string) *tally {
	return p.lines[[2]int{p.ends[from].site, p.ends[to].site}]
}

// IsMostlyBad reports whether most paths on the line from one agent to another are broken, lossy or down. The line's
// cell then says enough, and its paths need no list.
func (p *Pool) IsMostlyBad(from, to string) bool {
	t := p.tallyOf(from, to)
	return t != nil && t.Broken+t.Down+t.Lossy > t.Reachable-t.Lossy
}

// HasLoss reports whether the line's loss is above 0 when it is rounded to a tenth of a percent.
func (l Line) HasLoss() bool { return l.Loss != nil && *l.Loss >= 0.05 }

// Word returns the text of a cell without a round trip, as in the matrix of agents.
func (l Line) Word() string {
	switch {
	case l.Reachable > 0:
		return "up"
	case l.Broken > 0:
		return "broken"
	case l.Down > 0:
		return "down"
	case l.Closed > 0:
		return "closed"
	}
	return "?"
}

// Problems counts the paths that a cell's round trip and loss would hide: "2 broken", "1 lossy".
func (l Line) Problems() (counts []string) {
	if l.Reachable == 0 {
		return nil
	}
	add := func(paths int, state string) {
		if paths > 0 {
			counts = append(counts, fmt.Sprint(paths, " ", state))
		}
	}
	add(l.Broken, "broken")
	if lossSaysIt := l.HasLoss() && 2*l.Lossy > l.Reachable; !lossSaysIt {
		add(l.Lossy, "lossy")
	}
	add(l.Down, "down")
	return counts
}
