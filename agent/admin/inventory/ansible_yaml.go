package inventory

import (
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/words"

	"go.yaml.in/yaml/v4"
)

const (
	vaultHeader = "$ANSIBLE_VAULT;"
	// maxYAMLDepth limits the nesting of groups and of merge keys. In practice, only a recursive alias reaches it.
	maxYAMLDepth = 100
)

var (
	// yamlStart matches a text whose first content is a mapping.
	yamlStart = regexp.MustCompile(`\A(\s*(#.*|%.*|---.*)\n)*(---)?\s*(\{|[^\s\[#;-][^\n=,]*:(\s|\z))`)
	// yamlInventoryKey matches a key of a group, or of a plugin configuration.
	yamlInventoryKey = regexp.MustCompile(`(?m)[ \t{,]["']?(hosts|children)["']?[ \t]*:|^["']?plugin["']?[ \t]*:`)
)

// isAnsibleYAML reports whether text looks like an inventory in YAML, a plugin configuration or an encrypted file. Ask
// isAnsibleJSON first.
func isAnsibleYAML(text string) bool {
	if strings.HasPrefix(text, vaultHeader) {
		return true
	}
	return yamlStart.MatchString(text) && yamlInventoryKey.MatchString(text)
}

// yamlInventory is an inventory in YAML that is being read.
type yamlInventory struct {
	*ansible
	labelPaths map[*ansibleHost][]string // the path to the group in each host's label
}

func (l *List) readYAML(text string) {
	y := yamlInventory{ansible: l.newAnsible("YAML"), labelPaths: map[*ansibleHost][]string{}}
	if strings.HasPrefix(text, vaultHeader) {
		y.stop(1, "the file is %s: %s", flawEncrypted, listAdvice)
		return
	}
	groups := y.entries(y.parse(text), 0)
	for _, e := range groups {
		if e.key == "plugin" && yamlValue(e.value).text != "" {
			y.stop(e.line, "the file configures an inventory plugin and lists no hosts: %s", listAdvice)
		}
	}
	for _, e := range groups {
		y.readGroup(e, nil)
	}
	y.finish()
}

// parse returns the only document in text, or an empty node after a problem.
func (y yamlInventory) parse(text string) *yaml.Node {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	top := &yaml.Node{}
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF):
			return top
		case err != nil:
			line, cause := 1, err.Error()
			if failure, ok := errors.AsType[*yaml.LoadError](err); ok {
				line = cmp.Or(failure.Mark.Line, 1)
				cause = failure.Message
			}
			y.stop(line, "it is not valid YAML: %s", cause)
			return &yaml.Node{}
		case len(document.Content) == 0 || isNullNode(document.Content[0]):
		case !top.IsZero():
			y.stop(document.Line, "a second YAML document starts here: remove the line with ---")
			return &yaml.Node{}
		default:
			top = document.Content[0]
		}
	}
}

// readGroup reads a group. parents are the names of the groups around it.
func (y yamlInventory) readGroup(e yamlEntry, parents []string) {
	if len(parents) > maxYAMLDepth {
		y.stopAtRecursion(e.line)
	}
	if y.done() {
		return
	}
	if e.key == "" || !isMappingOrNull(e.value) {
		y.ignore(e.line, "%q in line %d, which is not a group with hosts, vars or children", words.Clip(e.key), e.line)
		return
	}
	group := y.group(e.key, e.line)
	group.defined = true
	if len(parents) > 0 {
		y.addChild(y.groups[parents[len(parents)-1]], e.key, e.line)
	}
	path := append(slices.Clip(parents), e.key)
	for _, section := range y.entries(e.value, 0) {
		switch section.key {
		case "vars":
			group.vars.update(yamlVars(y.sectionEntries(section)))
		case "hosts":
			for _, host := range y.sectionEntries(section) {
				y.readHost(host, group, path)
			}
		case "children":
			for _, child := range y.sectionEntries(section) {
				y.readGroup(child, path)
			}
		default:
			y.ignore(section.line, "%q in line %d, which is not hosts, vars or children: check its indentation",
				words.Clip(section.key), section.line)
		}
	}
}

// sectionEntries returns the entries of hosts, vars or children. A string stands for a single key.
func (y yamlInventory) sectionEntries(section yamlEntry) []yamlEntry {
	value := section.value
	switch {
	case isMappingOrNull(value):
		return y.entries(value, 0)
	case value.Kind == yaml.ScalarNode:
		return []yamlEntry{{key: value.Value, line: value.Line, value: &yaml.Node{}}}
	}
	y.list.problem(value.Line, "groups, hosts and variables must be keys with a colon, not a list")
	return nil
}

func (y yamlInventory) readHost(e yamlEntry, group *ansibleGroup, path []string) {
	if y.done() {
		return
	}
	name, _, hasSpace := strings.Cut(e.key, " ") // the rest can contain a password
	if hasSpace && isNullNode(e.value) && !isTemplate(e.key) {
		y.list.problem(e.line, "put a colon after %q, and each host and variable on its own line", words.Clip(name))
		return
	}
	isEmpty := e.value.Value == "" && len(e.value.Content) == 0
	valid := isEmpty || isMappingOrNull(e.value)
	if !valid {
		y.list.problem(e.line, "only variables may follow %q, such as ansible_host: ADDRESS", words.Clip(name))
	}
	for _, h := range y.addPattern(e.key, e.line, group, yamlVars(y.entries(e.value, 0))) {
		h.invalid = h.invalid || !valid
		// The label doesn't depend on the order of the keys: it is the group with the first path by name.
		isFirst := y.labelPaths[h] == nil || slices.Compare(path, y.labelPaths[h]) < 0
		if isFirst && !isBuiltInGroup(group.name) {
			h.label = group.name
			y.labelPaths[h] = path
		}
	}
}
