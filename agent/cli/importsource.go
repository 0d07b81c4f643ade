package cli

import (
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// importSource is a list whose nodes an import may change and remove.
type importSource struct {
	name string      // see awa.Node.Imported; no other source has it
	file *importFile // where the list was first imported from; nil if only its name is known
	// adopts names a source without a file, or is "". Those of its nodes that the list has move to this source.
	adopts string
}

// owns reports whether n belongs to the source.
func (s importSource) owns(n awa.Node) bool { return n.Imported() == s.name }

// mayChange reports whether the source may change n, which its list has.
func (s importSource) mayChange(n awa.Node) bool {
	isAdopted := s.adopts != "" && n.Imported() == s.adopts
	return s.owns(n) || isAdopted
}

// knownSource is a source of nodes on the node list, compared with the list that is being imported.
type knownSource struct {
	importSource
	same    int      // nodes that the list has at the same address
	moved   int      // nodes that it has at another address
	missing []string // nodes that it lacks
}

// sourceFinder decides which source a list is. A path alone can't tell a copy of a file from another file, so it also
// compares the servers. It never guesses: a wrong guess would let --prune remove the nodes of another file.
type sourceFinder struct {
	file     importFile
	baseName string // as typed; all that bbdfedb recorded
	prune    bool
	known    map[string]*knownSource // by name
	unlisted int                     // servers of the list that are not nodes yet
}

// newSourceFinder compares the servers of the file that was typed as name with the node list.
func newSourceFinder(name string, prune bool, servers []inventory.Server, nodes []awa.Node) *sourceFinder {
	f := &sourceFinder{file: locateFile(name), baseName: standardInput, prune: prune, known: map[string]*knownSource{}}
	if name != "-" {
		f.baseName = sourceName(filepath.Base(name))
	}
	hosts := map[string]string{}
	for _, s := range servers {
		hosts[awa.NameKey(s.Name)] = s.Host
	}
	for _, n := range nodes {
		if n.Imported() != "" {
			f.count(n, hosts[n.Key()])
		}
		delete(hosts, n.Key())
	}
	f.unlisted = len(hosts)
	return f
}

// count adds an imported node to its source. host is the node's address in the list, or "" if the list lacks it.
func (f *sourceFinder) count(n awa.Node, host string) {
	name := n.Imported()
	if f.known[name] == nil {
		f.known[name] = &knownSource{importSource: importSource{name: name}}
	}
	source := f.known[name]
	if source.file == nil {
		source.file = recordOf(n).File
	}
	switch {
	case host == "":
		source.missing = append(source.missing, n.Name)
	case strings.EqualFold(host, n.Host):
		source.same++
	default:
		source.moved++
	}
}

// named returns the source that --source names. If that is the name of the file, the source learns where the file is.
func (f *sourceFinder) named(name string) importSource {
	source := importSource{name: sourceName(name)}
	if known := f.known[source.name]; known != nil {
		source = known.importSource
	}
	if source.file == nil && f.isBaseName(source.name) {
		source.file = &f.file
	}
	return source
}

// find returns the source of the list, which may be new. If that is ambiguous, the error asks for --source.
func (f *sourceFinder) find() (importSource, error) {
	var certain, copies, doubtful []*knownSource
	var unplaced *knownSource // known by the base name only
	for _, k := range f.namesakes() {
		switch {
		case k.file == nil:
			unplaced = k
		case f.file.is(*k.file):
			certain = append(certain, k)
		case f.file.isPlacedLike(*k.file) && f.resembles(k):
			copies = append(copies, k)
		case f.mightBe(k):
			doubtful = append(doubtful, k)
		}
	}
	matches := certain
	if len(certain) == 0 {
		matches = copies
	}
	switch {
	case len(matches) == 1:
		source := matches[0].importSource
		if unplaced != nil && unplaced.moved == 0 {
			source.adopts = unplaced.name
		}
		return source, nil
	case len(matches) > 1:
		return importSource{}, f.ambiguous(matches[0])
	case len(doubtful) > 0:
		return importSource{}, f.ambiguous(doubtful[0])
	case unplaced != nil:
		return f.successorOf(unplaced)
	}
	return importSource{name: f.freeName(), file: &f.file}, nil
}

// namesakes returns the sources whose file has the name of this one, sorted.
func (f *sourceFinder) namesakes() (sources []*knownSource) {
	for _, name := range slices.Sorted(maps.Keys(f.known)) {
		k := f.known[name]
		isNamesake := f.isBaseName(name)
		if k.file != nil {
			isNamesake = f.file.hasNameOf(*k.file)
		}
		if isNamesake {
			sources = append(sources, k)
		}
	}
	return sources
}

// isBaseName reports whether name is that of the file, or of the symlink to it.
func (f *sourceFinder) isBaseName(name string) bool {
	if name == f.baseName {
		return true
	}
	return !f.file.isPipe() && name == sourceName(path.Base(f.file.Path))
}

// resembles reports whether the list and k have more servers in common than not. A tie counts only if the list has just
// grown or just shrunk, because two lists that each have servers of their own may merely share a few gateways.
func (f *sourceFinder) resembles(k *knownSource) bool {
	lost := k.moved + len(k.missing)
	if lost == 0 || f.unlisted == 0 {
		return k.same >= lost+f.unlisted
	}
	return k.same > lost+f.unlisted
}

// mightBe reports whether either the place or the servers of the list suggest that it is k. If they have no name in
// common, that matters only to --prune.
func (f *sourceFinder) mightBe(k *knownSource) bool {
	if f.file.isPlacedLike(*k.file) {
		return f.prune || k.same+k.moved > 0
	}
	return f.resembles(k)
}

// successorOf returns the source that takes the list's nodes from k, which is known by its base name only. The other
// nodes of k may be those of another file with that name.
func (f *sourceFinder) successorOf(k *knownSource) (importSource, error) {
	keepsAnAddress := k.same > 0
	switch {
	case len(k.missing) == 0 && keepsAnAddress:
		return importSource{name: k.name, file: &f.file}, nil
	case f.prune, k.moved > k.same:
		return importSource{}, f.ambiguous(k)
	}
	return importSource{name: f.freeName(), file: &f.file, adopts: k.name}, nil
}

// freeName returns a name for a new source: the shortest end of the file's path that no source has.
func (f *sourceFinder) freeName() string {
	names := []string{f.baseName}
	parts := strings.Split(f.file.Path, "/")
	for i := len(parts) - 2; i > 0; i-- {
		names = append(names, sourceName(path.Join(parts[i:]...)))
	}
	for _, name := range names {
		if f.known[name] == nil {
			return name
		}
	}
	for i := 2; ; i++ {
		name := sourceName(fmt.Sprintf("%.40s %d", f.baseName, i))
		if f.known[name] == nil {
			return name
		}
	}
}

// ambiguous returns the refusal of a list that may or may not be k.
func (f *sourceFinder) ambiguous(k *knownSource) error {
	origin := "a file that was recorded only by its name"
	if k.file != nil {
		origin = k.file.String()
	}
	lacks := ""
	if len(k.missing) > 0 {
		lacks = " It lacks " + someNodes(k.missing) + " of that source."
	}
	return fmt.Errorf("can't tell whether this list is the source %q, which came from %s, so nothing was changed.%s "+
		"If it is the same list, add --source %s. Otherwise give it its own name: --source %s",
		k.name, printable(origin), lacks, printable(command.Quote(k.name)), printable(command.Quote(f.freeName())))
}

// notes returns what the preview says about the choice of source.
func (f *sourceFinder) notes(source importSource) (notes []string) {
	if source.file != nil && !source.file.isPipe() && !f.file.is(*source.file) {
		notes = append(notes, fmt.Sprintf("this list updates the source %q, which came from %s", source.name, source.file))
	}
	for _, k := range f.namesakes() {
		if f.prune && k.name != source.name && len(k.missing) > 0 {
			notes = append(notes, fmt.Sprintf("--prune keeps %s of the other source %q",
				words.Count(len(k.missing), "node"), k.name))
		}
	}
	return notes
}

// sourceName returns a name as nodes store it.
func sourceName(name string) string { return awa.Clip(strings.ToValidUTF8(name, "\ufffd")) }
