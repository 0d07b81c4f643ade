//go:build system

package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
)

// post sends an edit to an agent as curl does. It returns the response's status and body, or 0 and
// the error.
func post(a *program.Agent, edit string) (int, string) {
	r, err := http.Post("http://"+a.Addr()+"/v1/changes", "application/json", strings.NewReader(edit))
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, string(body)
}

// TestData_fields stores nodes in a released agent with every field, and with unknown keys that an
// API client might send.
func TestData_fields(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string]string{
		"all": `"labels":{"role":"db"},"maintenance":"2030-01-01T00:00:00Z","reason":"new disk","ephemeral":"72h",` +
			`"configured":["labels.role"],"by":"ops","at":"2026-12-01T12:00:00Z"`,
		"empty": `"uid":"","labels":{},"maintenance":"","reason":"","ephemeral":"","configured":[]`,
		"null":  `"uid":null,"labels":null,"maintenance":null,"reason":null,"ephemeral":null,"configured":null,"rack":null`,
		"spaces": `"labels": { "b": "2",  "a": "1" }, "configured": [ "labels.a",  "labels.b" ], ` +
			`"reason":  "new  disk"`,
		"unknown":      `"rack":{"row": 3, "unit": [1,  2.50, 1e3]},"zone":"","Rack":"<&>\u00e4"`,
		"cluster name": `"cluster_name":"prod"`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			everyCommit(t, func(t *testing.T, commit string) { newCluster(t, commit, "", 1).store(fields) })
		})
	}
}

// TestData_misfits stores values in a d12ac39 agent under keys that it doesn't know. Today's
// program knows those keys and would reject the values in an edit. The list must still open, and
// only the value may be missing from the node.
func TestData_misfits(t *testing.T) {
	t.Parallel()
	for name, misfit := range map[string]struct{ key, value string }{
		"reason, an object":       {"reason", `{"b":1,"a":[]}`},
		"reason, too long":        {"reason", `"` + strings.Repeat("x", 300) + `"`},
		"ephemeral, a number":     {"ephemeral", `72`},
		"ephemeral, without unit": {"ephemeral", `"72"`},
		"configured, a word":      {"configured", `"labels.role"`},
		"cluster_name, two words": {"cluster_name", `"prod eu"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, "d12ac39", "", 1)
			c.ignored = append(c.ignored, misfit.key)
			c.store(fmt.Sprintf("%q:%s", misfit.key, misfit.value))
		})
	}
}

// store creates one node with fields and one that gets them later, on the only agent. Then today's
// program opens the list.
func (c *cluster) store(fields string) {
	c.t.Helper()
	c.start(1)
	for _, edit := range []string{
		`{"action":"CREATE","data":{%[2]s,"port":"%[1]s","name":"x1","host":"127.0.0.1"}}`,
		`{"action":"CREATE","data":{"name":"x2","host":"127.0.0.1","port":%[1]s}}`,
		`{"data":{"port":%[1]s,"host":"127.0.0.1",%[2]s,"name":"x2","id":3},"action":"UPDATE"}`,
	} {
		if code, answer := post(c.agents[0], fmt.Sprintf(edit, c.port, fields)); code != http.StatusOK {
			c.t.Fatalf("POST %s = %d %s, want 200", edit, code, answer)
		}
	}
	c.checkUpgradedData(c.read(c.agent, c.agents[0]))
}
