package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// fake is a fetcher with fake agents, by address. Any other address refuses the connection.
type fake struct {
	agents map[string]func(context.Context) (awa.ClusterStatus, error)

	mu       sync.Mutex
	asked    []time.Duration // the time of each call, relative to the first
	start    time.Time
	lookedUp []string // the nodes of all calls of LookUp
}

func (f *fake) LookUp(_ context.Context, _ string, nodes ...string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lookedUp = append(f.lookedUp, nodes...)
	return nil
}

func (f *fake) ClusterStatus(ctx context.Context, addr string, cached bool,
	nodes ...string) (awa.ClusterStatus, error) {
	f.mu.Lock()
	if f.start.IsZero() {
		f.start = time.Now()
	}
	f.asked = append(f.asked, time.Since(f.start))
	f.mu.Unlock()
	if cached {
		return awa.ClusterStatus{}, errors.New("the plugin must ask for a live sweep")
	}
	if answer := f.agents[addr]; answer != nil {
		return answer(ctx)
	}
	return awa.ClusterStatus{}, refused()
}

func (f *fake) HostStatus(ctx context.Context, addr, name string) (awa.ClusterStatus, error) {
	return f.ClusterStatus(ctx, addr, false, name)
}

func refused() error {
	return &awa.PingError{Stage: awa.StageConnect, Err: syscall.ECONNREFUSED}
}

// cluster returns a status of n nodes. The nodes with the ids in dead are offline.
func cluster(n int, dead ...int) awa.ClusterStatus {
	st := awa.ClusterStatus{
		Cluster: "7d0c1fe2a95b4c6d8e3f00112233aabb", Agent: "n1", Leader: "n1", Voters: []string{"n1", "n2", "n3"},
		State: uint64(n), SweptAt: time.Date(2026, 11, 23, 18, 0, 0, 0, time.UTC), Took: 4200 * time.Microsecond,
	}
	for i := 1; i <= n; i++ {
		st.Nodes = append(st.Nodes, awa.NodeStatus{
			Node: awa.Node{ID: uint64(i), Name: fmt.Sprintf("n%d", i), Host: fmt.Sprintf("10.0.0.%d", i),
				Port: awa.DefaultPort},
			Verdict: awa.Online, RTT: 200 * time.Microsecond,
		})
	}
	for _, i := range dead {
		s := &st.Nodes[i-1]
		s.Verdict, s.Stage, s.Error, s.RTT = awa.Offline, awa.StageConnect, "connection refused", 0
		s.Symptom = awa.CauseRefused
	}
	return st
}

// answerAfter returns an agent that answers with st after d, or fails if its context ends first.
func answerAfter(d time.Duration, st awa.ClusterStatus) agent {
	return func(ctx context.Context) (awa.ClusterStatus, error) {
		select {
		case <-time.After(d):
			return st, nil
		case <-ctx.Done():
			return awa.ClusterStatus{}, &awa.PingError{Stage: awa.StageReply, Err: ctx.Err()}
		}
	}
}

// hang returns an agent that never answers. After its context ends, it waits for late and then fails.
func hang(late time.Duration) agent {
	return func(ctx context.Context) (awa.ClusterStatus, error) {
		<-ctx.Done()
		time.Sleep(late) // takes no real time under synctest
		return awa.ClusterStatus{}, &awa.PingError{Stage: awa.StageConnect, Err: ctx.Err()}
	}
}

// failWith returns an agent that fails at once with err.
func failWith(err error) agent {
	return func(context.Context) (awa.ClusterStatus, error) { return awa.ClusterStatus{}, err }
}

// Mesh returns no paths.
func (f *fake) Mesh(context.Context, string) (awa.Mesh, error) { return nil, nil }

// Events returns no events.
func (f *fake) Events(context.Context, string, awa.EventQuery) (awa.EventSet, error) {
	return awa.EventSet{}, nil
}

// NodeHistory returns no history.
func (f *fake) NodeHistory(context.Context, string, string, int) (awa.NodeHistory, error) {
	return awa.NodeHistory{}, nil
}

// Close does nothing.
func (f *fake) Close() {}

// connectTo returns a connect function that ignores the configuration and returns f.
func connectTo(f fetcher) func(config) (fetcher, error) {
	return func(config) (fetcher, error) { return f, nil }
}

// checkWith runs check and returns its exit code and output.
func checkWith(t *testing.T, ctx context.Context, f fetcher, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = check(ctx, connectTo(f), args, nil, &out, &errs)
	return code, out.String(), errs.String()
}
