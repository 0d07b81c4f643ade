package wire

import "are-we-alive/pkg/awa"

// MeshRowsBody is the body of POST /v1/mesh/rows.
type MeshRowsBody struct {
	Nodes []uint64 `json:"nodes"`
}

// MeshAnswer is the answer to GET /v1/mesh and POST /v1/mesh/rows.
type MeshAnswer struct {
	Agents awa.Mesh `json:"agents"`
}
