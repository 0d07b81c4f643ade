package report

import "time"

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
	help: "With `--mesh`, one point for each [path](#paths).",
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

func (e *encoder) writeMatrix(m Matrix) {
	meshPoints.write(e, &m, nil)
	for i := range m.Paths {
		pathPoints.write(e, &m.Paths[i], nil)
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

// meshWithPaths returns the value of the JSON key mesh.
func (r Result) meshWithPaths() *mesh {
	matrix := r.Matrix()
	m := r.mesh()
	m.Paths = each(matrix.Paths, func(p MatrixPath) objectMatrixPath {
		return objectMatrixPath{From: p.From, To: p.To, Reachable: p.Reachable, Broken: p.Broken, Closed: p.Closed,
			RTTS: p.RTT.Seconds(), Loss: p.Loss}
	})
	m.LeftOut = matrix.LeftOut
	m.Missing = matrix.missing
	return &m
}
