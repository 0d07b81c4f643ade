package cli

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/cli/term"
	"are-we-alive/test/support/testaid"
)

// Each command's help matches its golden file.
func TestHelp_golden(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	var commands [][]string
	var walk func(n *kong.Node, path []string)
	walk = func(n *kong.Node, path []string) {
		commands = append(commands, path)
		for _, child := range n.Children {
			walk(child, append(path[:len(path):len(path)], child.Name))
		}
	}
	walk(newParser().Model.Node, nil)
	var all bytes.Buffer
	for _, path := range commands {
		all.WriteString("$ awa-agent " + strings.Join(append(path, "--help"), " ") + "\n")
		std := term.Streams{Out: &all, Err: &all}
		if code := execute(context.Background(), &ending{}, append(path, "--help"), std); code != 0 {
			t.Errorf("awa-agent %s --help: exit code %d", path, code)
		}
		all.WriteString("\n")
	}
	testaid.Golden(t, filepath.Join("testdata", "help.golden"), all.String(), *update)
}
