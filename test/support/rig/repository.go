package rig

import (
	"go/ast"
	"go/token"
	"io/fs"
	"os"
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

// Tracked returns the files of the repository, or of the source archive.
func Tracked(t *testing.T) []string {
	t.Helper()
	if _, err := os.Stat("../../.git"); err != nil {
		return archived(t)
	}
	cmd := exec.Command("git", "ls-files", "-z")
	cmd.Dir = "../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v, want success", cmd, err)
	}
	return slices.DeleteFunc(strings.Split(string(out), "\x00"), func(f string) bool { return f == "" })
}

// archived returns the files of an unpacked source archive, without those that .gitignore names. That file has only
// plain paths from the root.
func archived(t *testing.T) []string {
	t.Helper()
	ignored := strings.Fields(FileText(t, "../../.gitignore"))
	var files []string
	err := fs.WalkDir(os.DirFS("../.."), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case slices.Contains(ignored, "/"+name+"/"):
			return fs.SkipDir
		case err != nil:
			return err
		case !entry.IsDir() && !slices.Contains(ignored, "/"+name):
			files = append(files, name)
		}
		return nil
	})
	testaid.NoError(t, err)
	return files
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
