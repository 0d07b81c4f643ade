package web

import (
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/sites"
)

// pathsPage returns the page of the paths between the agents that match the filter.
func (p *pages) pathsPage(s *snapshot, q page.Query) ([]byte, error) {
	data := page.PathsData{Frame: s.frame(q, s.result.State, s.result.Title())}
	data.Aside = s.aside(s.result.Explanations())
	data.Pool = sites.NewPool(s.status.Nodes)
	result := s.result
	if q.Filter != "" {
		names := page.Matching(s.status.Nodes, q.Filter)
		if len(names) == 0 {
			return page.RenderPaths(data)
		}
		result = s.judge(names)
	}
	result = p.withMesh(result)
	data.Matrix = result.Matrix()
	data.Pool.AddOffline(result.Status.Nodes)
	for path := range result.Paths() {
		data.Pool.Add(path.Path, path.State == report.PathLossy)
	}
	return page.RenderPaths(data)
}

// withMesh returns a result with the paths between all agents.
func (p *pages) withMesh(result report.Result) report.Result {
	result.Mesh, _ = p.mesh.get(pageTTL, func() (awa.Mesh, error) { return p.agent.Mesh(), nil })
	return result
}
