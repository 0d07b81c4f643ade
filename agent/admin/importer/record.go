package importer

import (
	"encoding/json"
	"maps"
	"slices"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
)

// importRecord is the value of awa.KeyImportRecord: what the last import of a node found in its list. With it, the next
// import can tell a value that has left the list from one that was set by hand.
type importRecord struct {
	File   *importFile       `json:"file,omitempty"` // nil with --source, and from bbdfedb
	Ports  []awa.Port        `json:"ports,omitempty"`
	Labels map[string]string `json:"labels,omitempty"`
	// Groups maps each source to the groups that it assigned. The source that owns the node is not among them.
	Groups map[string][]string `json:"groups,omitempty"`
	// Files has the File of each source in Groups, because a source may own no node that could record it.
	Files map[string]*importFile `json:"files,omitempty"`
}

// recordOf returns the record of n. It is zero if n has no valid one.
func recordOf(n awa.Node) (r importRecord) {
	if json.Unmarshal(n.Extra[awa.KeyImportRecord], &r) != nil {
		return importRecord{}
	}
	return r
}

// setField sets the edit field that stores r in the node old.
func (r importRecord) setField(fields map[string]any, old awa.Node) {
	if r.File == nil && len(r.Ports) == 0 && len(r.Labels) == 0 && len(r.Groups) == 0 {
		nodeedit.RemoveKey(fields, old, awa.KeyImportRecord)
		return
	}
	fields[awa.KeyImportRecord] = r
}

// setGroups records the groups that a source assigns. Without any, it forgets the source.
func (r *importRecord) setGroups(source importSource, groups []string) {
	if len(groups) == 0 {
		delete(r.Groups, source.name)
		delete(r.Files, source.name)
		return
	}
	if r.Groups == nil {
		r.Groups = map[string][]string{}
	}
	if r.Files == nil {
		r.Files = map[string]*importFile{}
	}
	r.Groups[source.name] = groups
	r.Files[source.name] = source.file
}

// allGroups returns the groups of all sources in r.Groups.
func (r importRecord) allGroups() []string {
	return slices.Concat(slices.Collect(maps.Values(r.Groups))...)
}

// labelsByHand returns a copy of labels without those that came from the list.
func (r importRecord) labelsByHand(labels map[string]string) map[string]string {
	own := map[string]string{}
	maps.Copy(own, labels)
	maps.DeleteFunc(own, func(key, value string) bool {
		listed, ok := r.Labels[key]
		return ok && listed == value
	})
	return own
}
