//go:build system

package compat

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// public lists the packages that third-party programs may import.
var public = []string{"./pkg/api", "./pkg/awa", "./pkg/report", "./pkg/trust"}

// clashes lists the names of a release that a later release has with another type. The later type stays.
var clashes = map[string][]string{
	"d12ac39": {
		"api.(*Client).ClusterStatus: changed",
		"api.(*Client).Sync: changed",
		"awa.LoadList: changed",
		"awa.Self: old is comparable",
		"report.Rules: old is comparable",
		"report.Table: changed",
	},
}

// TestExports compares the exported names of the public packages with the released ones.
func TestExports(t *testing.T) {
	root, err := filepath.Abs("../..")
	testaid.NoError(t, err)
	now := load(t, root)
	for _, commit := range releases.Tested(releases.All()) {
		t.Run(commit, func(t *testing.T) {
			for name, old := range load(t, unpack(t, root, commit)) {
				for _, change := range apidiff.Changes(old.Types, now[name].Types).Changes {
					message := name + "." + change.Message
					explains := func(clash string) bool { return strings.HasPrefix(message, clash) }
					if !change.Compatible && !slices.ContainsFunc(clashes[commit], explains) {
						t.Errorf(`%s: programs of others use it, so keep it as a thin "Deprecated:" one`, message)
					}
				}
			}
		})
	}
}

// unpack returns a directory with the packages of a commit of the repository at root.
func unpack(t *testing.T, root, commit string) string {
	t.Helper()
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		testaid.Skip(t, "the history has no ", commit, " to compare the exported names with, ",
			"run git fetch --unshallow: ", err, " ", string(out))
	}
	dir := t.TempDir()
	// Use today's dependencies, so that no old versions have to be fetched.
	if out, err := exec.Command("sh", "-ec", `git -C "$0" archive -o "$1/pkg.tar" "$2" pkg
		cp "$0/go.mod" "$0/go.sum" "$1"
		tar -xf "$1/pkg.tar" -C "$1"`, root, dir, commit).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", commit, err, out)
	}
	return dir
}

// load returns the public packages of a source tree, by name.
func load(t *testing.T, dir string) map[string]*packages.Package {
	t.Helper()
	found, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, public...)
	testaid.NoError(t, err)
	if packages.PrintErrors(found) > 0 || len(found) != len(public) {
		t.Fatalf("%d of the %d packages of %s can be read", len(found), len(public), dir)
	}
	byName := map[string]*packages.Package{}
	for _, p := range found {
		byName[p.Name] = p
	}
	return byName
}
