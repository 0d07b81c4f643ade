package test

import (
	"testing"

	"are-we-alive/test/program"
)

// agent is an awa-agent process that the tests ask over plain HTTP.
type agent struct {
	*program.Agent
	t *testing.T
}

func newAgent(t *testing.T, name string, args ...string) *agent {
	t.Helper()
	return &agent{program.NewAgent(t, name, args...), t}
}
