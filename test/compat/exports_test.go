//go:build system

package compat

import (
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"are-we-alive/pkg/awatest/testaid"
)

// released is the commit that programs of others were written against.
const released = "ce9a265"

// public are the packages for programs of others.
var public = []string{"./pkg/api", "./pkg/awa", "./pkg/report", "./pkg/trust"}

// TestExports compares the exported names of the public packages with the released ones.
func TestExports(t *testing.T) {
	root, err := filepath.Abs("../..")
	testaid.NoError(t, err)
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", released+"^{commit}").CombinedOutput(); err != nil {
		testaid.Skip(t, "the history has no ", released, " to compare the exported names with, run git fetch --unshallow: ",
			err, " ", string(out))
	}
	before := t.TempDir()
	// With the libraries of now, so that no old version of one has to be fetched.
	if out, err := exec.Command("sh", "-ec", `git -C "$0" archive -o "$1/pkg.tar" "$2" pkg
		cp "$0/go.mod" "$0/go.sum" "$1"
		tar -xf "$1/pkg.tar" -C "$1"`, root, before, released).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", released, err, out)
	}
	old, now := load(t, before), load(t, root)
	for i, p := range old {
		for _, change := range apidiff.Changes(p.Types, now[i].Types).Changes {
			if !change.Compatible {
				t.Errorf("%s: %s: programs of others use it, so keep it as a thin \"Deprecated:\" one", public[i], change.Message)
			}
		}
	}
}

// load returns the public packages of a source tree, in order.
func load(t *testing.T, dir string) []*packages.Package {
	t.Helper()
	found, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, public...)
	testaid.NoError(t, err)
	if packages.PrintErrors(found) > 0 || len(found) != len(public) {
		t.Fatalf("%d of the %d packages of %s can be read", len(found), len(public), dir)
	}
	return found
}
