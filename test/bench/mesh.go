package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/goccy/go-json"
	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
)

// The size of the cluster whose paths are fetched.
const (
	meshAgents = 200
	meshSites  = 4
)

// meshShared is longer than an agent shares the paths that it has collected.
const meshShared = 1100 * time.Millisecond

// mesh measures check_awa --mesh beside a plain check. Each run makes the agent collect all rows.
func mesh(ctx context.Context, b *bench) (err error) {
	versions, err := b.versions()
	if err != nil {
		return err
	}
	cfg := fleetConfig{nodes: meshAgents, sites: meshSites, tls: true, flags: []string{"--watch", "1h"}}
	f, err := b.startFleet(ctx, versions[today], cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	if err := f.warmUp(ctx); err != nil {
		return err
	}
	out, err := f.checkCommand(ctx, patient, "--mesh").Output()
	if want := fmt.Sprintf("site0 (%d)", meshAgents/meshSites); !strings.Contains(string(out), want) {
		return errors.Join(err, fmt.Errorf("--mesh does not have %s: %s", want, out))
	}
	if strings.Contains(string(out), "No figures") {
		return fmt.Errorf("--mesh lacks some paths: %s", out)
	}
	var plain, withMesh costs
	for range warmTurns(meshAgents) {
		for _, turn := range []struct {
			costs *costs
			args  []string
		}{{&plain, []string{patient}}, {&withMesh, []string{patient, "--mesh"}}} {
			if err := sleep(ctx, meshShared/2); err != nil {
				return err
			}
			result, err := f.check(ctx, turn.args...)
			if err != nil {
				return err
			}
			*turn.costs = append(*turn.costs, result.cost)
		}
	}
	b.note("%v", cfg)
	b.figure("  a check", fmt.Sprintf("%.1f ms", ms(plain.medianTime())))
	b.figure("  with --mesh", fmt.Sprintf("%.1f ms", ms(withMesh.medianTime())))
	b.atMost("  --mesh beside a check", ms(withMesh.medianTime())/ms(plain.medianTime()), 3, "%.2f times")
	return nil
}

// fakeRows returns the answers of the first meshAgents fake nodes to POST /v1/mesh/rows.
func fakeRows() (answers [][]byte) {
	var nodes []awa.Node
	for i := range meshAgents {
		nodes = append(nodes, awa.Node{ID: uint64(i + 1), Name: nameOf(i)})
	}
	for from := range nodes {
		var paths []awa.Path
		for to := range nodes {
			if to != from {
				rtt := time.Duration(200+from*to%2000) * time.Microsecond
				paths = append(paths, awa.Path{To: nodes[to].Name, Reachable: true, RTT: rtt, Loss: new(0.0)})
			}
		}
		answer, _ := json.Marshal(map[string]awa.Mesh{"agents": {awa.NewMeshRow(nodes[from], paths, nodes)}}) // never fails
		answers = append(answers, answer)
	}
	return answers
}

// answerWithRow answers POST /v1/mesh/rows with the called node's element of rows.
func answerWithRow(ctx *fasthttp.RequestCtx, rows [][]byte) {
	i := calledNode(ctx.LocalAddr())
	if i >= len(rows) {
		ctx.NotFound()
		return
	}
	ctx.Success("application/json", rows[i])
}
