package awa

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestMesh_Paths(t *testing.T) {
	nodes := []Node{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 300, Name: "c"}, {ID: 301, Name: "d"}, {ID: 302, Name: "e"},
		{ID: 303, Name: "f"}}
	want := []Path{
		{From: "a", To: "b", Reachable: true, RTT: 41200 * time.Microsecond, Loss: new(6.3)},
		{From: "a", To: "c", Reachable: true, RTT: time.Microsecond},
		{From: "a", To: "d", Closed: true},
		{From: "a", To: "e", Broken: true},
	}
	unknownToReader := Path{From: "a", To: "f", Reachable: true}
	mesh := Mesh{NewMeshRow(nodes[0], append(slices.Clone(want), unknownToReader), nodes)}
	for _, n := range nodes[1:5] {
		mesh = append(mesh, MeshRow{ID: n.ID, Agent: n.Name, Missing: RowNoAnswer})
	}
	if got := slices.Collect(mesh.Paths()); !reflect.DeepEqual(got, want) || mesh.Check() != nil {
		t.Errorf("got %+v, %v; want %+v", got, mesh.Check(), want)
	}
}

func TestMesh_Check(t *testing.T) {
	for name, row := range map[string]MeshRow{
		"a bad name":      {ID: 1, Agent: "\x1b"},
		"a bad reason":    {ID: 1, Agent: "a", Missing: "\x1b"},
		"a cut path":      {ID: 1, Agent: "a", Packed: []byte{2, 1}},
		"a repeated path": {ID: 1, Agent: "a", Packed: []byte{2, 1, 0, 0, 0, 1, 0, 0}},
		"a loss of 200 %": {ID: 1, Agent: "a", Packed: []byte{2, 1, 0, 0xd1, 0x0f}},
	} {
		if (Mesh{row}).Check() == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
