package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// surveyor is a fetcher whose status takes a second, and whose mesh takes meshTakes.
type surveyor struct {
	*fake
	status    awa.ClusterStatus
	meshTakes time.Duration
	meshCalls int
}

func newSurveyor(meshTakes time.Duration) *surveyor {
	st := cluster(3)
	for i := range st.Nodes {
		st.Nodes[i].Node.UID = st.Nodes[i].Node.Name
	}
	return &surveyor{fake: &fake{agents: map[string]agent{"a:25483": answerAfter(time.Second, st)}}, status: st,
		meshTakes: meshTakes}
}

func (s *surveyor) Mesh(ctx context.Context, _ string) (awa.Mesh, error) {
	s.meshCalls++
	_, err := answerAfter(s.meshTakes, s.status)(ctx)
	if err != nil {
		return nil, err
	}
	from, to := s.status.Nodes[0].Node, s.status.Nodes[1].Node
	paths := []awa.Path{{To: to.Name, Reachable: true, RTT: 41 * time.Millisecond}}
	return awa.Mesh{awa.NewMeshRow(from, paths, []awa.Node{to}), awa.NewMeshRow(to, nil, nil)}, nil
}

func TestMesh(t *testing.T) {
	for name, c := range map[string]struct {
		args             string
		meshTakes, takes time.Duration
		calls            int
		want             string
	}{
		"a plain check doesn't ask":      {"", time.Hour, time.Second, 0, "AWA OK"},
		"it is fetched beside the check": {"--mesh", time.Second, time.Second, 1, "\nn1       -   41  ?\n"},
		"the check outlasts its failure": {"--mesh -t 3", time.Hour, 3 * time.Second, 1, "No figures, because n1 gave none"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSurveyor(c.meshTakes)
				began := time.Now()
				code, out, _ := checkWith(t, t.Context(), s, strings.Fields("-H a "+c.args)...)
				if took := time.Since(began); code != 0 || took > c.takes || s.meshCalls != c.calls || !strings.Contains(out, c.want) {
					t.Errorf("exit code %d after %v and %d calls:\n%s", code, took, s.meshCalls, out)
				}
			})
		})
	}
}
