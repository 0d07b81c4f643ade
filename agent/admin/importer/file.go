package importer

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// StandardInput is the name of a list that is not a file.
const StandardInput = "standard input"

// maxPath is how many bytes of a path each node stores.
const maxPath = 200

// mktempDir matches a directory as mktemp -d names it with BusyBox, BSD and GNU.
var mktempDir = regexp.MustCompile(`/tmp\.([[:alnum:]]{6}|[[:alnum:]]{8}|[[:alnum:]]{10})/`)

// importFile says where an imported list was. For a pipe, all fields are empty.
type importFile struct {
	Server string `json:"server,omitempty"` // host name
	Path   string `json:"path,omitempty"`   // absolute, without symlinks
	Typed  string `json:"typed,omitempty"`  // absolute, with its symlinks; "" in record format 2
	// Tail is the end of Path that a copy of the file would have too: the path within its checkout, or otherwise its
	// directory and its name.
	Tail string `json:"tail,omitempty"`
}

// locateFile returns where the file with this name is. "-" is standard input.
func locateFile(name string) importFile {
	info, err := os.Stat(name)
	if name == "-" || err != nil || !info.Mode().IsRegular() {
		return importFile{}
	}
	full := realPath(name)
	server, _ := os.Hostname() // without it, the path alone decides
	typed, err := filepath.Abs(name)
	if err != nil || realPath(typed) != full { // ".." after a symlink
		typed = full
	}
	return importFile{Server: server, Path: pathEnd(full), Typed: pathEnd(typed), Tail: pathEnd(tailOf(full))}
}

// realPath returns the absolute path of a file without symlinks, as far as it can be resolved.
func realPath(name string) string {
	dir, err := os.Getwd()
	if err == nil && !filepath.IsAbs(name) {
		name = dir + "/" + name // filepath.Abs would resolve ".." before symlinks
	}
	resolved, err := filepath.EvalSymlinks(name)
	if err != nil {
		return filepath.Clean(name)
	}
	return resolved
}

// tailOf returns importFile.Tail for an absolute path.
func tailOf(full string) string {
	for dir := filepath.Dir(full); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		for _, mark := range []string{".git", ".hg", ".svn"} {
			if _, err := os.Lstat(filepath.Join(dir, mark)); err == nil {
				return strings.TrimPrefix(full, dir+"/")
			}
		}
	}
	return strings.TrimPrefix(filepath.Join(filepath.Base(filepath.Dir(full)), filepath.Base(full)), "/")
}

// pathEnd returns as much of a path as a node stores, in a form that JSON doesn't change.
func pathEnd(full string) string { return strings.ToValidUTF8(full[max(0, len(full)-maxPath):], "?") }

func (f importFile) isPipe() bool { return f.Path == "" }

// isLinked reports whether the file was reached through a symlink.
func (f importFile) isLinked() bool { return f.Typed != "" && f.Typed != f.Path }

// way returns what stays the same when a job passes a new file each time: the server and the typed path, without the
// random names of mktemp. All pipes come one way.
func (f importFile) way() string {
	typed := cmp.Or(f.Typed, f.Path)
	for mktempDir.MatchString(typed) { // nested directories share a slash
		typed = mktempDir.ReplaceAllString(typed, "/tmp.*/")
	}
	return f.Server + ":" + typed
}

// is reports whether f and other are certainly one file. Nothing is certain of a pipe.
func (f importFile) is(other importFile) bool {
	return !f.isPipe() && f.Server == other.Server && f.Path == other.Path
}

// hasNameOf reports whether f and other have the same base name, or are both pipes.
func (f importFile) hasNameOf(other importFile) bool {
	return path.Base(f.Path) == path.Base(other.Path)
}

// isPlacedLike reports whether f is where a copy of other would be in another checkout.
func (f importFile) isPlacedLike(other importFile) bool {
	endsWith := func(full, tail string) bool { return strings.HasSuffix("/"+full, "/"+tail) }
	return endsWith(f.Path, other.Tail) && endsWith(other.Path, f.Tail)
}

// String returns the file as scp names it.
func (f importFile) String() string {
	if f.isPipe() {
		return "a pipe"
	}
	return f.Server + ":" + f.Path
}
