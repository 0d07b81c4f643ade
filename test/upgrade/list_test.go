//go:build system

package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// list is an agent's node list: its backup, and the nodes as node list -o json prints them.
type list struct {
	Format  int              `json:"format"`
	Cluster string           `json:"cluster"`
	History string           `json:"history"`
	State   int              `json:"state"`
	Digest  string           `json:"digest,omitempty"` // d12ac39 has none
	Changes []map[string]any `json:"changes"`

	nodes []map[string]any
}

// read fetches an agent's list with the given awa-agent. It retries, because the command times out
// after 15 s, and a long list can take longer on a busy machine.
func (c *cluster) read(agent string, a *program.Agent) (l list) {
	c.t.Helper()
	file, nodes := filepath.Join(c.t.TempDir(), "list.json"), ""
	testaid.Await(c.t, time.Minute, func() error {
		os.Remove(file) // exists if only the second command failed
		_, err := c.try(agent, a, "backup", file)
		if err == nil {
			nodes, err = c.try(agent, a, "node", "list", "-o", "json")
		}
		return err
	})
	saved, err := os.ReadFile(file)
	if err = errors.Join(err, json.Unmarshal(saved, &l), json.Unmarshal([]byte(nodes), &l.nodes)); err != nil {
		c.t.Fatal(err)
	}
	for _, n := range l.nodes {
		c.normalize(n)
	}
	for _, ch := range l.Changes { // a JSON string, formatted by the program that read it last
		var data map[string]any
		if err := json.Unmarshal([]byte(fmt.Sprint(ch["data"])), &data); err != nil {
			c.t.Fatalf("change %v: %v", ch, err)
		}
		c.normalize(data)
		ch["data"] = data
	}
	return l
}

// normalize removes a node's ignored keys and empty values. d12ac39 keeps empty values for keys that it
// doesn't know.
func (c *cluster) normalize(node map[string]any) {
	for key, value := range node {
		if slices.Contains(c.ignored, key) || value == nil || value == "" ||
			reflect.DeepEqual(value, map[string]any{}) || reflect.DeepEqual(value, []any{}) {
			delete(node, key)
		}
	}
}

// wantSameList fails the test unless two lists are the same.
func wantSameList(t testing.TB, what string, got, want list) {
	t.Helper()
	if got.Cluster != want.Cluster || len(got.Changes) != len(want.Changes) || len(got.nodes) != len(want.nodes) {
		t.Fatalf("%s: cluster %s with %d changes and %d nodes, want %s with %d and %d", what, got.Cluster,
			len(got.Changes), len(got.nodes), want.Cluster, len(want.Changes), len(want.nodes))
	}
	if got.Digest != want.Digest && got.Digest != "" && want.Digest != "" {
		t.Errorf("%s: the digest is %s, want %s", what, got.Digest, want.Digest)
	}
	for i := range want.Changes {
		if !reflect.DeepEqual(got.Changes[i], want.Changes[i]) {
			t.Fatalf("%s: a change is\n%v, want\n%v", what, got.Changes[i], want.Changes[i])
		}
	}
	for i := range want.nodes {
		if !reflect.DeepEqual(got.nodes[i], want.nodes[i]) {
			t.Fatalf("%s: a node is\n%v, want\n%v", what, got.nodes[i], want.nodes[i])
		}
	}
}
