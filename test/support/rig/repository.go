package rig

import (
	"go/ast"
	"go/token"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"are-we-alive/packaging/manual"
	"are-we-alive/test/support/testaid"
)

// Tracked returns the files of the repository.
func Tracked(t *testing.T) []string {
	t.Helper()
	cmd := exec.Command("git", "ls-files", "-z")
	cmd.Dir = "../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v, want success", cmd, err)
	}
	return slices.DeleteFunc(strings.Split(string(out), "\x00"), func(f string) bool { return f == "" })
}

// Documents returns all documents of the repository by their paths.
func Documents(t *testing.T) map[string]*manual.Document {
	t.Helper()
	all := map[string]*manual.Document{}
	for _, file := range Tracked(t) {
		if path.Ext(file) != ".md" {
			continue
		}
		d, err := manual.ReadDocument(filepath.Join("../..", file))
		testaid.NoError(t, err)
		all[file] = d
	}
	if len(all) < 15 {
		t.Fatalf("only %d documents were found", len(all))
	}
	return all
}

// Constant returns the value of a string literal or a concatenation. Other operands become a marker
// that no message contains.
func Constant(e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		s, err := strconv.Unquote(e.Value)
		return s, err == nil && e.Kind == token.STRING
	case *ast.BinaryExpr:
		if e.Op != token.ADD {
			return "", false
		}
		left, okLeft := Constant(e.X)
		right, okRight := Constant(e.Y)
		switch {
		case okLeft && okRight:
			return left + right, true
		case okLeft:
			return left + "\x00", true
		case okRight:
			return "\x00" + right, true
		}
	}
	return "", false
}
