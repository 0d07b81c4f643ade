package server

import (
	"cmp"
	"context"
	"math"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
)

// MeshSource has the paths between agents. Its results are shared and not modified.
type MeshSource interface {
	// All returns the rows of all agents. It must limit the work that callers with a check key cause.
	All() awa.Mesh
	// Rows returns the rows of the agents with these ids, without asking through another agent.
	Rows(ctx context.Context, ids []uint64) awa.Mesh
}

// meshRoutes returns the calls that need a MeshSource.
func meshRoutes(source MeshSource) []route {
	all := func(h *handler, r *request) error { return h.answerMesh(r, source.All()) }
	rows := func(h *handler, r *request) error { return h.meshRows(r, source) }
	return []route{
		{wire.PathMesh, "GET", awa.RoleCheck, ourList, all},
		{wire.PathMeshRows, "POST", awa.RoleMember, ourList, rows},
	}
}

func (h *handler) meshRows(r *request, source MeshSource) error {
	var b wire.MeshRowsBody
	if err := r.readBody(&b, `{"nodes":[3,7]}`); err != nil {
		return err
	}
	within := time.Duration(r.number("within_ms", "a time in milliseconds", 1, math.MaxInt32)) * time.Millisecond
	if r.err != nil {
		return r.err
	}
	bounded, cancel := context.WithTimeout(context.Background(), cmp.Or(within, probeTimeout))
	defer cancel()
	return h.answerMesh(r, source.Rows(bounded, b.Nodes))
}

func (h *handler) answerMesh(r *request, mesh awa.Mesh) error {
	body := wire.MeshAnswer{Agents: awa.Mesh{}}
	return h.answerArray(r.RequestCtx, arrayOf(body, mesh, func(row *awa.MeshRow) any { return row }))
}
