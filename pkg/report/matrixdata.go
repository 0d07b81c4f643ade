package report

import (
	"time"

	"are-we-alive/pkg/sites"
)

// This file has the paths in the outputs for programs.

var meshPoints = measurement[*Matrix]{
	name: "awa_mesh",
	help: "One point for each check with `--mesh`.",
	columns: []column[*Matrix]{
		tag("asked", "as in `awa_cluster`", func(r *Result, _ *Matrix) string { return askedTag.tagValue(r, nil) }),
		field("paths", "the number of `awa_path` points", func(_ *Result, m *Matrix) int { return len(m.Paths) }),
		field("paths_left_out", "paths without a point, because more than 50 agents are selected",
			func(_ *Result, m *Matrix) int { return m.LeftOut }),
		field("missing", "living agents that gave no figures", func(_ *Result, m *Matrix) int { return len(m.missing) }),
	},
}

var pathPoints = measurement[*MatrixPath]{
	name: "awa_path",
	help: "With `--mesh`, one point for each [path](outputs.md#paths).",
	columns: []column[*MatrixPath]{
		tag("from", "the agent that has measured it", func(_ *Result, p *MatrixPath) string { return p.From }),
		tag("to", "the agent at its other end", func(_ *Result, p *MatrixPath) string { return p.To }),
		field("reachable", "`to` answers `from`", func(_ *Result, p *MatrixPath) bool { return p.Reachable }),
		field("broken", "it has worked and no longer does, while `to` answers other agents",
			func(_ *Result, p *MatrixPath) bool { return p.Broken }),
		field("closed", "it doesn't work, and you have accepted that",
			func(_ *Result, p *MatrixPath) bool { return p.Closed }),
		optional("rtt", "the round trip, if it is measured",
			func(_ *Result, p *MatrixPath) (time.Duration, bool) { return p.RTT, p.RTT > 0 }),
		optional("loss_percent", "the packet loss, if it is measured",
			func(_ *Result, p *MatrixPath) (float64, bool) { return ifSet(p.Loss) }),
	},
}

var linePoints = measurement[*sites.Line]{
	name: "awa_line",
	help: "With `--mesh`, one point for each [line](outputs.md#sites) and direction, with any number of agents.",
	columns: []column[*sites.Line]{
		tag("from_site", "the site that has measured it; omitted for agents without a site",
			func(_ *Result, l *sites.Line) string { return l.From }),
		tag("to_site", "the site at its other end, likewise", func(_ *Result, l *sites.Line) string { return l.To }),
		field("paths", "its known paths, also those to offline agents", func(_ *Result, l *sites.Line) int { return l.Paths }),
		field("reachable", "the paths that work", func(_ *Result, l *sites.Line) int { return l.Reachable }),
		field("broken", "the broken paths", func(_ *Result, l *sites.Line) int { return l.Broken }),
		optional("rtt", "the median round trip, if any is measured",
			func(_ *Result, l *sites.Line) (time.Duration, bool) { return l.RTT, l.RTT > 0 }),
		optional("loss_percent", "the mean packet loss, if any is measured",
			func(_ *Result, l *sites.Line) (float64, bool) { return ifSet(l.Loss) }),
	},
}

func (e *encoder) writeMatrix(m Matrix) {
	meshPoints.write(e, &m, nil)
	for i := range m.Paths {
		pathPoints.write(e, &m.Paths[i], nil)
	}
	for _, line := range m.pool.Lines() {
		linePoints.write(e, &line, nil)
	}
}

// objectMatrixPath is a MatrixPath in the output of JSON.
type objectMatrixPath struct {
	From      string   `json:"from"`
	To        string   `json:"to"`
	Reachable bool     `json:"reachable"`
	Broken    bool     `json:"broken,omitempty"`
	Closed    bool     `json:"closed,omitempty"`
	RTTS      float64  `json:"rtt_s,omitempty"`
	Loss      *float64 `json:"loss_percent,omitempty"`
}

// objectLine is a sites.Line in the output of JSON.
type objectLine struct {
	From      string   `json:"from_site"`
	To        string   `json:"to_site"`
	Paths     int      `json:"paths"`
	Reachable int      `json:"reachable"`
	Broken    int      `json:"broken"`
	RTTS      float64  `json:"rtt_s,omitempty"`
	Loss      *float64 `json:"loss_percent,omitempty"`
}

// meshWithPaths returns the value of the JSON key mesh.
func (r Result) meshWithPaths() *mesh {
	matrix := r.Matrix()
	m := r.mesh()
	m.Paths = each(matrix.Paths, func(p MatrixPath) objectMatrixPath {
		return objectMatrixPath{From: p.From, To: p.To, Reachable: p.Reachable, Broken: p.Broken, Closed: p.Closed,
			RTTS: p.RTT.Seconds(), Loss: p.Loss}
	})
	m.Lines = each(matrix.pool.Lines(), func(l sites.Line) objectLine {
		return objectLine{From: l.From, To: l.To, Paths: l.Paths, Reachable: l.Reachable, Broken: l.Broken,
			RTTS: l.RTT.Seconds(), Loss: l.Loss}
	})
	m.LeftOut = matrix.LeftOut
	m.Missing = matrix.missing
	return &m
}
