package inventory

import (
	"cmp"
	"slices"
	"strconv"

	"are-we-alive/pkg/words"

	"go.yaml.in/yaml/v4"
)

// This file reads mappings and values from a tree of yaml.Node, which keeps line numbers and the order of keys. The
// YAML and JSON readers both use it.

// yamlEntry is a key of a mapping, with its value. The value is never an alias.
type yamlEntry struct {
	key   string
	line  int
	value *yaml.Node
}

// entries returns the entries of a mapping as Ansible sees them: merged keys come first, and a repeated key has its
// last value. Other nodes have no entries. depth counts the merge keys that led here.
func (a *ansible) entries(mapping *yaml.Node, depth int) []yamlEntry {
	if depth > maxYAMLDepth {
		a.stopAtRecursion(mapping.Line)
	}
	if mapping.Kind != yaml.MappingNode || a.stopped {
		return nil
	}
	var merged, own []yamlEntry
	lines := map[string]int{}
	for pair := range slices.Chunk(mapping.Content, 2) {
		key := withoutAlias(pair[0])
		e := yamlEntry{key: key.Value, line: pair[0].Line, value: withoutAlias(pair[1])}
		if key.Tag == "!!merge" {
			merged = append(merged, a.mergedEntries(e.value, depth+1)...)
			continue
		}
		if line, repeated := lines[e.key]; repeated {
			a.ignore(line, "%q in line %d, because line %d replaces it", words.Clip(e.key), line, e.line)
		}
		lines[e.key] = e.line
		own = append(own, e)
	}
	a.spend(mapping.Line, len(merged)+len(own))
	var all []yamlEntry
	places := map[string]int{}
	for _, e := range append(merged, own...) {
		if at, known := places[e.key]; known {
			all[at] = e
			continue
		}
		places[e.key] = len(all)
		all = append(all, e)
	}
	return all
}

// mergedEntries returns the entries that a merge key adds. In a list of mappings, the first one wins, so it comes last.
func (a *ansible) mergedEntries(value *yaml.Node, depth int) []yamlEntry {
	sources := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		sources = value.Content
	}
	a.spend(value.Line, len(sources))
	var all []yamlEntry
	for _, source := range slices.Backward(sources) {
		all = append(all, a.entries(withoutAlias(source), depth)...)
	}
	return all
}

func (a *ansible) stopAtRecursion(line int) {
	a.stop(line, "an anchor contains itself, or the nesting is deeper than %d levels: remove the alias", maxYAMLDepth)
}

func yamlVars(entries []yamlEntry) ansibleVars {
	vars := ansibleVars{}
	for _, e := range entries {
		if usedVariable.MatchString(e.key) {
			vars[e.key] = yamlValue(e.value)
		}
	}
	return vars
}

func yamlValue(node *yaml.Node) ansibleValue {
	if node.Kind == yaml.MappingNode && len(node.Content) == 2 {
		key := node.Content[0]
		switch {
		case key.Value == "__ansible_unsafe": // how JSON writes !unsafe
			return textValue(node.Content[1].Value)
		case key.Value == "__ansible_vault":
			return ansibleValue{flaw: flawEncrypted}
		case key.Kind == yaml.MappingNode: // {{ x }} without quotes
			return ansibleValue{flaw: flawTemplate}
		}
	}
	switch {
	case isNullNode(node):
		return ansibleValue{}
	case node.Tag == "!vault" || node.Tag == "!vault-encrypted":
		return ansibleValue{flaw: flawEncrypted}
	case node.Kind != yaml.ScalarNode:
		return ansibleValue{flaw: flawCompound}
	case node.Tag == "!!int":
		number, err := strconv.ParseInt(node.Value, 0, 64)
		if err == nil {
			return textValue(strconv.FormatInt(number, 10))
		}
	}
	return textValue(node.Value)
}

func withoutAlias(node *yaml.Node) *yaml.Node { return cmp.Or(node.Alias, node) }

func isNullNode(node *yaml.Node) bool { return node.Kind == 0 || node.Tag == "!!null" }

func isMappingOrNull(node *yaml.Node) bool { return node.Kind == yaml.MappingNode || isNullNode(node) }
