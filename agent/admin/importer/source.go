package importer

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// importSource is a list whose nodes an import may change and remove.
type importSource struct {
	name   string      // see awa.Node.Imported; no other source has it
	file   *importFile // where the list was first imported from; nil if only its name is known
	adopts []string    // sources with an incomplete record, from which the list takes the nodes that it has
}

// owns reports whether n belongs to the source.
func (s importSource) owns(n awa.Node) bool { return n.Imported() == s.name }

// mayChange reports whether the source may change n, which its list has at host.
func (s importSource) mayChange(n awa.Node, host string) bool {
	isAdopted := slices.Contains(s.adopts, n.Imported()) && strings.EqualFold(host, n.Host)
	return s.owns(n) || isAdopted
}

// knownSource is a source of nodes on the node list, compared with the list that is being imported.
type knownSource struct {
	importSource
	same    int      // nodes that the list has at the same address
	moved   int      // nodes that it has at another address
	missing []string // nodes that it lacks
	// hasOnlyGroups is set if the source owns no node. These then count the nodes that have groups from it.
	hasOnlyGroups bool
}

// lost returns how many nodes the list lacks or has at another address.
func (k *knownSource) lost() int { return k.moved + len(k.missing) }

// isHalfListed reports whether the list has at least half of the nodes.
func (k *knownSource) isHalfListed() bool { return k.same >= k.lost() }

// sourceFinder decides which source a list is.
//
// A list updates a source if it is the same file, or if it comes the same way (a pipe, the same symlink, a directory
// of mktemp) and still has one of the source's servers. Any other file is a new source, unless it is a copy: the same
// path in another checkout or on another server, with mostly the same servers.
//
// Shared servers alone never join two files, because production and staging may share their gateways.
type sourceFinder struct {
	file     importFile
	baseName string // as typed; all that record format 1 has
	prune    bool
	known    map[string]*knownSource // by name
	unlisted int                     // servers of the list that are not nodes yet
}

// newSourceFinder compares the servers of the file that was typed as name with the node list.
func newSourceFinder(name string, prune bool, servers []inventory.Server, nodes []awa.Node) *sourceFinder {
	f := &sourceFinder{file: locateFile(name), baseName: StandardInput, prune: prune, known: map[string]*knownSource{}}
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
		f.known[name] = &knownSource{name: name}
	}
	source := f.known[name]
	if source.file == nil || source.file.Typed == "" {
		source.file = cmp.Or(recordOf(n).File, source.file)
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
	if f.isBaseName(source.name) {
		source.file = f.fileFor(source)
	}
	return source
}

// find returns the source of the list, which may be new. If that is ambiguous, the error asks for --source.
func (f *sourceFinder) find() (importSource, error) {
	source, err := f.choose()
	if err != nil {
		return importSource{}, err
	}
	source.file = f.fileFor(source)
	for _, k := range f.sources(f.adoptsFrom) {
		source.adopts = append(source.adopts, k.name)
	}
	return source, nil
}

// choose applies the rule of sourceFinder.
func (f *sourceFinder) choose() (importSource, error) {
	for _, matches := range []func(*knownSource) bool{f.isSameFile, f.isNextVersion, f.isCopy, f.inherits} {
		if found := f.sources(matches); len(found) > 0 {
			closest := slices.MaxFunc(found, func(a, b *knownSource) int { return cmp.Compare(a.same, b.same) })
			return closest.importSource, nil
		}
	}
	if found := f.sources(f.mightBe); len(found) > 0 {
		return importSource{}, f.ambiguous(found[0])
	}
	return importSource{name: f.freeName()}, nil
}

// sources returns the sources that match, sorted by name.
func (f *sourceFinder) sources(matches func(*knownSource) bool) (found []*knownSource) {
	for _, name := range slices.Sorted(maps.Keys(f.known)) {
		if matches(f.known[name]) {
			found = append(found, f.known[name])
		}
	}
	return found
}

func (f *sourceFinder) isSameFile(k *knownSource) bool { return k.file != nil && f.file.is(*k.file) }

// isNextVersion reports whether the list comes the same way as k, and still has one of its servers. If several sources
// come that way, or any list could, as through a pipe, one server doesn't tell them apart.
func (f *sourceFinder) isNextVersion(k *knownSource) bool {
	if k.same == 0 || !f.comesLike(k) {
		return false
	}
	isOnlyCandidate := !f.file.isPipe() && len(f.sources(f.comesLike)) == 1
	return k.isHalfListed() || isOnlyCandidate
}

func (f *sourceFinder) isCopy(k *knownSource) bool { return f.isPlacedLike(k) && f.resembles(k) }

// mightBe reports whether either the place or the servers of the list suggest that it is k. As a new source, such a
// list would silently stop updating its nodes.
func (f *sourceFinder) mightBe(k *knownSource) bool {
	if f.comesLike(k) || f.isPlacedLike(k) {
		return f.prune || k.same+k.moved > 0
	}
	if k.file == nil {
		return f.isNamesake(k) && k.moved > k.same
	}
	return f.isNamesake(k) && f.resembles(k)
}

// comesLike reports whether the list comes the same way as k did.
func (f *sourceFinder) comesLike(k *knownSource) bool {
	if k.file == nil {
		return f.isNamesake(k) && f.file.isPipe()
	}
	return f.file.way() == k.file.way()
}

func (f *sourceFinder) isPlacedLike(k *knownSource) bool {
	return k.file != nil && f.file.isPlacedLike(*k.file)
}

// isNamesake reports whether k, or its file, has the base name of the list.
func (f *sourceFinder) isNamesake(k *knownSource) bool {
	sharesFileName := k.file != nil && f.file.hasNameOf(*k.file)
	return f.isBaseName(k.name) || sharesFileName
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
	lost := k.lost()
	if lost == 0 || f.unlisted == 0 {
		return k.same >= lost+f.unlisted
	}
	return k.same > lost+f.unlisted
}

// fileFor returns the file that the nodes of source record. It stays the first one, so that a new path doesn't change
// every node, unless it lacks the typed path by which the next import finds the source.
func (f *sourceFinder) fileFor(source importSource) *importFile {
	if source.file == nil {
		return &f.file
	}
	isOnSameServer := f.file.Server == source.file.Server
	isFirstLink := isOnSameServer && f.file.isLinked() && !source.file.isLinked()
	isReplacement := !f.file.is(*source.file) && f.file.way() == source.file.way()
	isIncomplete := source.file.Typed == "" && isReplacement // see upgrade.go
	if isIncomplete || isFirstLink {
		return &f.file
	}
	return source.file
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
		lacks = " It lacks " + words.SomeNodes(k.missing) + " of that source."
	}
	return fmt.Errorf("can't tell whether this list is the source %q, which came from %s, so nothing was changed.%s "+
		"If it is the same list, add --source %s. Otherwise give it its own name: --source %s",
		k.name, origin, lacks, words.ShellWord(k.name), words.ShellWord(f.freeName()))
}

// notes returns what the preview says about the choice of source.
func (f *sourceFinder) notes(source importSource) (notes []string) {
	if source.file != nil && !source.file.isPipe() && !f.file.is(*source.file) {
		notes = append(notes, fmt.Sprintf("this list updates the source %q, which came from %s", source.name, source.file))
	}
	isRelated := func(k *knownSource) bool { return !k.hasOnlyGroups && (f.isNamesake(k) || f.adoptsFrom(k)) }
	for _, k := range f.sources(isRelated) {
		if f.prune && k.name != source.name && len(k.missing) > 0 {
			notes = append(notes, fmt.Sprintf("--prune keeps %s of the other source %q: %s",
				words.Count(len(k.missing), "node"), k.name, words.Some(k.missing)))
		}
	}
	return notes
}

// sourceName returns a name as nodes store it.
func sourceName(name string) string { return words.Clip(strings.ToValidUTF8(name, "\ufffd")) }
