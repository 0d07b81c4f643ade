//go:build system

package compat

import (
	"flag"
	"go/types"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the list of exported names again")

const namesFile = "testdata/exports.golden"

// TestExportedNames makes each new exported name a decision, because a released name can never be removed.
func TestExportedNames(t *testing.T) {
	var names []string
	for _, p := range load(t, "../..") {
		names = append(names, exportedNames(p.Types)...)
	}
	slices.Sort(names)
	if *update {
		testaid.Golden(t, namesFile, strings.Join(names, "\n")+"\n", true)
	}
	listed := strings.Fields(rig.FileText(t, namesFile))
	for _, name := range names {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is new: move it out of the public packages, unless other programs need it", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(names, name) {
			t.Errorf("%s is gone: keep it if it was released", name)
		}
	}
	if t.Failed() {
		t.Log("To accept these changes, run: go test -tags system ./test/compat -run ExportedNames -update")
	}
}

// exportedNames returns the exported names of a package, with the fields and methods of its types.
func exportedNames(p *types.Package) (names []string) {
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		names = append(names, p.Name()+"."+name)
		if declared, ok := object.(*types.TypeName); !ok || declared.IsAlias() {
			continue
		}
		for _, member := range membersOf(object.Type()) {
			if member.Exported() {
				names = append(names, p.Name()+"."+name+"."+member.Name())
			}
		}
	}
	return names
}

// membersOf returns a type's fields and methods, including the methods of its pointer and of embedded types.
func membersOf(typ types.Type) (members []types.Object) {
	if fields, ok := typ.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			members = append(members, field)
		}
	}
	if !types.IsInterface(typ) {
		typ = types.NewPointer(typ)
	}
	for method := range types.NewMethodSet(typ).Methods() {
		members = append(members, method.Obj())
	}
	return members
}
