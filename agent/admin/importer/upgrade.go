package importer

import (
	"os"
	"path"
	"strings"
)

// Stored import records have two older formats. Format 1 has no importRecord.File, only the base name of a file.
// Format 2 has no importFile.Typed, only the target of a symlink. This file finds the sources of such records,
// until an import has completed them.

// inherits reports whether the list continues k, a source with an incomplete record, with all of its nodes.
func (f *sourceFinder) inherits(k *knownSource) bool {
	switch {
	case k.same == 0 || !f.adoptsFrom(k):
		return false
	case k.file != nil:
		return k.isHalfListed()
	case len(k.missing) == 0:
		return true
	}
	// The missing nodes may be those of another file. But a job that pruned with format 1 has left none of those.
	return f.prune && k.isHalfListed() && !f.file.hasNeighbor()
}

// adoptsFrom reports whether one of those builds may have put nodes of the list into k.
func (f *sourceFinder) adoptsFrom(k *knownSource) bool {
	switch {
	case k.file == nil:
		return f.isBaseName(k.name)
	case k.file.isPipe() || k.file.Typed != "":
		return false
	}
	return f.comesLike(k) || f.mayHaveLinkedTo(k)
}

// mayHaveLinkedTo reports whether the symlink that leads to the list may have led to the file of k.
func (f *sourceFinder) mayHaveLinkedTo(k *knownSource) bool {
	if !f.file.isLinked() || f.file.Server != k.file.Server {
		return false
	}
	if belowLink := commonEnd(f.file.Typed, f.file.Path); belowLink != "" {
		return strings.HasSuffix(k.file.Path, belowLink)
	}
	// Format 2 names the first target after the symlink, and later ones after their directory and name.
	isLaterTarget := strings.Contains(k.name, "/") && path.Dir(k.file.Path) == path.Dir(f.file.Path)
	return k.name == f.baseName || isLaterTarget
}

// commonEnd returns the last elements that two paths share, with a leading slash, or "".
func commonEnd(a, b string) string {
	for i, r := range a {
		if r == '/' && strings.HasSuffix(b, a[i:]) {
			return a[i:]
		}
	}
	return ""
}

// hasNeighbor reports whether a directory beside the file's has a file of the same name, as stage/hosts is beside
// prod/hosts. Earlier versions of the file don't count: directories beside a symlink, or beside one of mktemp.
func (f importFile) hasNeighbor() bool {
	dir := path.Dir(f.Typed)
	if mktempDir.MatchString("/" + path.Base(dir) + "/") {
		return false
	}
	own, err := os.Lstat(dir)
	if err != nil {
		return true // the answer that prunes nothing
	}
	entries, err := os.ReadDir(path.Dir(dir))
	if err != nil {
		return true
	}
	for _, e := range entries {
		mayBeTarget := !own.IsDir() && e.IsDir()
		if e.Name() == own.Name() || mayBeTarget {
			continue
		}
		other := locateFile(path.Join(path.Dir(dir), e.Name(), path.Base(f.Typed)))
		if !other.isPipe() && !f.is(other) {
			return true
		}
	}
	return false
}
