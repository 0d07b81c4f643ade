package inventory

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"are-we-alive/pkg/words"

	"go.yaml.in/yaml/v4"
)

var (
	jsonMetaKey     = regexp.MustCompile(`"_meta"\s*:`)
	jsonNameList    = regexp.MustCompile(`"(hosts|children)"\s*:\s*\[`)
	jsonNameMapping = regexp.MustCompile(`"(hosts|children)"\s*:\s*\{`) // the YAML layout, written as JSON
)

// isAnsibleJSON reports whether text looks like the output of ansible-inventory --list, or of an inventory script.
func isAnsibleJSON(text string) bool {
	if !strings.HasPrefix(strings.TrimSpace(text), "{") {
		return false
	}
	if jsonMetaKey.MatchString(text) {
		return true
	}
	return jsonNameList.MatchString(text) && !jsonNameMapping.MatchString(text)
}

func (l *List) readAnsibleJSON(text string) {
	a := l.newAnsible("JSON")
	// This also limits the nesting for jsonTree.
	if err := json.Unmarshal([]byte(text), new(json.RawMessage)); err != nil {
		line := 1
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			line += strings.Count(text[:syntax.Offset], "\n")
		}
		a.stop(line, "it is not valid JSON: %v", err)
		return
	}
	tree := jsonTree{text: text, decoder: json.NewDecoder(strings.NewReader(text)), line: 1}
	tree.decoder.UseNumber()
	meta := &yaml.Node{}
	for _, e := range a.entries(tree.next(), 0) {
		if e.key == "_meta" {
			meta = e.value
			continue
		}
		a.readJSONGroup(e)
	}
	for _, e := range a.entries(meta, 0) {
		if e.key == "hostvars" {
			a.readJSONHostVars(e.value)
		}
	}
	a.finish()
}

func (a *ansible) readJSONGroup(e yamlEntry) {
	group := a.group(e.key, e.line)
	sections := a.entries(e.value, 0)
	if e.value.Kind != yaml.MappingNode { // a script can give only the hosts
		sections = []yamlEntry{{key: "hosts", line: e.line, value: e.value}}
	}
	for _, section := range sections {
		switch section.key {
		case "vars":
			group.vars.update(yamlVars(a.entries(section.value, 0)))
		case "hosts":
			for _, host := range a.jsonNames(section) {
				a.addHost(host.key, host.line, group)
			}
		case "children":
			for _, child := range a.jsonNames(section) {
				a.addChild(group, child.key, child.line)
			}
		default:
			a.ignore(section.line, "%q in line %d, which is not hosts, vars or children",
				words.Clip(section.key), section.line)
		}
	}
}

// jsonNames returns the names in a list of hosts or children.
func (a *ansible) jsonNames(section yamlEntry) []yamlEntry {
	if section.value.Kind != yaml.SequenceNode && !isNullNode(section.value) {
		a.list.problem(section.line, "%s must be a list of names", section.key)
		return nil
	}
	var names []yamlEntry
	for _, item := range section.value.Content {
		name := yamlValue(item)
		switch {
		case name.flaw != "":
			a.list.problem(item.Line, "a name in %s is %s", section.key, name.flaw)
		case name.text == "":
			a.list.problem(item.Line, "a name in %s is empty", section.key)
		default:
			names = append(names, yamlEntry{key: name.text, line: item.Line})
		}
	}
	return names
}

func (a *ansible) readJSONHostVars(hosts *yaml.Node) {
	for _, e := range a.entries(hosts, 0) {
		h := a.hosts[e.key]
		if h == nil {
			a.ignore(e.line, "%s, which is in no group", words.Clip(e.key))
			continue
		}
		h.vars.update(yamlVars(a.entries(e.value, 0)))
	}
}

// jsonTree converts valid JSON to a tree of yaml.Node. The YAML parser can't do that: it refuses some escapes of JSON.
type jsonTree struct {
	text    string
	decoder *json.Decoder
	offset  int64 // the end of the last token
	line    int   // of offset
}

// next returns the next value.
func (t *jsonTree) next() *yaml.Node {
	token := t.token()
	node := &yaml.Node{Kind: yaml.ScalarNode, Line: t.line}
	switch token {
	case nil:
		node.Tag = "!!null"
		return node
	case json.Delim('{'):
		node.Kind = yaml.MappingNode
	case json.Delim('['):
		node.Kind = yaml.SequenceNode
	default:
		node.Value = fmt.Sprint(token)
		return node
	}
	for t.decoder.More() {
		node.Content = append(node.Content, t.next())
	}
	t.token()
	return node
}

func (t *jsonTree) token() json.Token {
	token, _ := t.decoder.Token() // the text is valid
	end := t.decoder.InputOffset()
	t.line += strings.Count(t.text[t.offset:end], "\n")
	t.offset = end
	return token
}
