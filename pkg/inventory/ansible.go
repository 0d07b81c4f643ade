package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"are-we-alive/pkg/awa"
)

var (
	yamlSign  = regexp.MustCompile(`(?m)^[ \t]+"?(hosts|children)"?:|^---\s*$|\A\s*\{`)
	iniSign   = regexp.MustCompile(`(?m)^[ \t]*\[[\w.-]+(:vars|:children)?\]|^[^#\n,;]*(\bansible_\w+=|\[\w+:\w+(:\d+)?\])`)
	section   = regexp.MustCompile(`^\[([\w.-]+)(:vars|:children)?\]\s*(;.*)?$`)
	variable  = regexp.MustCompile(`(\w+)\s*=\s*("[^"]*"|'[^']*'|\S*)`)
	hostRange = regexp.MustCompile(`\[(\d{1,6}:\d{1,6}|[a-z]:[a-z])(?::([1-9]\d{0,5}))?\]`)
)

// isAnsibleINI reports whether text looks like an inventory in INI.
func isAnsibleINI(text string) bool { return iniSign.MatchString(text) }

// isAnsibleYAML reports whether text looks like an inventory in YAML. Ask isAnsibleJSON first.
func isAnsibleYAML(text string) bool { return yamlSign.MatchString(text) }

// isAnsibleJSON reports whether text looks like the output of ansible-inventory --list.
func isAnsibleJSON(text string) bool {
	return strings.HasPrefix(strings.TrimSpace(text), "{") && strings.Contains(text, `"_meta"`)
}

func (l *List) readAnsibleJSON(text string) { l.readYAML(text) }

// member is a host or a group of an Ansible inventory.
type member struct {
	line   int
	vars   map[string]string
	groups []string // its parent groups
}

// ansible is an inventory that is being read.
type ansible struct {
	*List
	hosts, groups map[string]*member
	order         []string // of the hosts
}

func (l *List) newAnsible(format string) *ansible {
	l.Format = "an Ansible inventory (" + format + ")"
	return &ansible{List: l, hosts: map[string]*member{}, groups: map[string]*member{}}
}

// note adds vars and a parent group ("" for none) to the named member, creating it if necessary.
func note(all map[string]*member, name string, line int, group string, vars map[string]string) {
	if all[name] == nil {
		all[name] = &member{line: line, vars: map[string]string{}}
	}
	m := all[name]
	for key, value := range vars {
		m.vars[strings.Replace(key, "ansible_ssh_", "ansible_", 1)] = value
	}
	if group != "" && group != "all" && group != "ungrouped" && !slices.Contains(m.groups, group) {
		m.groups = append(m.groups, group)
	}
}

func (l *List) readINI(text string) {
	a, group, kind := l.newAnsible("INI"), "", ""
	for at, line := range l.lines(text) {
		vars := map[string]string{}
		for _, v := range variable.FindAllStringSubmatch(line, -1) {
			vars[v[1]] = strings.Trim(v[2], `"'`)
		}
		words := strings.Fields(variable.ReplaceAllString(line, ""))
		switch head := section.FindStringSubmatch(line); {
		case line[0] == ';':
		case head != nil:
			group, kind = head[1], head[2]
		case kind == ":vars":
			note(a.groups, group, at, "", vars)
		case len(words) != 1: // don't quote the line: it may contain a password
			l.problem(at, "it is not one name followed by KEY=VALUE")
		case kind == ":children":
			note(a.groups, words[0], at, group, nil)
		default:
			a.host(words[0], at, group, vars)
		}
	}
	a.finish()
}

// yamlGroup is a group in YAML. A yaml.Node keeps its line number and accepts any type, such as a vault secret.
type yamlGroup struct {
	Hosts, Vars map[string]yaml.Node
	Children    map[string]yamlGroup
	Other       map[string]yaml.Node `yaml:",inline"`
}

func (l *List) readYAML(text string) {
	a := l.newAnsible("YAML")
	var top map[string]yamlGroup
	err := yaml.Unmarshal([]byte(text), &top)
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		line, _, _ := strings.Cut(wrong.Errors[0], ":")
		err = errors.New(line + ": groups, hosts and variables must be keys with a colon, each once")
	}
	if err != nil {
		l.problems = append(l.problems, strings.TrimPrefix(err.Error(), "yaml: "))
		return
	}
	a.walk(top, "")
	slices.SortStableFunc(a.order, func(x, y string) int { return a.hosts[x].line - a.hosts[y].line })
	a.finish()
}

// walk reads the groups within a parent.
func (a *ansible) walk(groups map[string]yamlGroup, parent string) {
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		note(a.groups, name, 0, parent, texts(g.Vars))
		for key, value := range g.Other {
			a.problem(value.Line, "%q is not hosts, vars or children: correct it or its indentation", awa.Clip(key))
		}
		for _, pattern := range slices.Sorted(maps.Keys(g.Hosts)) {
			var vars map[string]yaml.Node
			value := g.Hosts[pattern]
			if value.Decode(&vars) != nil {
				a.problem(value.Line, "only variables may follow %q, such as ansible_host: ADDRESS", awa.Clip(pattern))
			}
			a.host(pattern, value.Line, name, texts(vars))
		}
		a.walk(g.Children, name)
	}
}

func texts(vars map[string]yaml.Node) map[string]string {
	all := map[string]string{}
	for key, value := range vars {
		all[key] = cmp.Or(value.Alias, &value).Value
	}
	return all
}

// host records the hosts of a pattern, such as web[01:20]:2222.
func (a *ansible) host(pattern string, line int, group string, vars map[string]string) {
	names, err := expand(pattern, awa.MaxNodes)
	if err == nil && len(a.order) > awa.MaxNodes {
		err = fmt.Errorf(tooMany, awa.MaxNodes)
	}
	if err != nil {
		a.problem(line, "%v", err)
		return
	}
	for _, name := range names {
		if host, port, err := net.SplitHostPort(name); err == nil {
			name, vars["ansible_port"] = host, cmp.Or(vars["ansible_port"], port)
		}
		if a.hosts[name] == nil {
			a.order = append(a.order, name)
		}
		note(a.hosts, name, line, group, vars)
	}
}

// expand expands the ranges in pattern. It fails if there would be more names than most.
func expand(pattern string, most int) (names []string, err error) {
	found := hostRange.FindStringSubmatch(pattern)
	if found == nil || len(pattern) > awa.MaxHost {
		return []string{pattern}, nil
	}
	first, last, _ := strings.Cut(found[1], ":")
	from, notNumber := strconv.Atoi(first)
	to, _ := strconv.Atoi(last)
	step, _ := strconv.Atoi(cmp.Or(found[2], "1"))
	format := fmt.Sprintf("%%0%dd", len(first))
	if notNumber != nil {
		from, to, format = int(first[0]), int(last[0]), "%c"
	}
	count := (to-from)/step + 1
	switch {
	case to < from:
		return nil, fmt.Errorf("the range %s ends before it starts", found[0])
	case count > most:
		return nil, fmt.Errorf(tooMany, awa.MaxNodes)
	}
	before, after, _ := strings.Cut(pattern, found[0])
	ends, err := expand(after, most/count)
	for i := from; i <= to; i += step {
		for _, end := range ends {
			names = append(names, before+fmt.Sprintf(format, i)+end)
		}
	}
	return names, err
}

// finish adds the hosts to the list, each with its first group as a label.
func (a *ansible) finish() {
	for _, name := range a.order {
		h := a.hosts[name]
		s := Server{Name: name, Host: a.lookUp(h, "ansible_host"), Line: h.line}
		if len(h.groups) > 0 {
			s.Labels = map[string]string{"group": h.groups[0]}
		}
		if name == "localhost" || a.lookUp(h, "ansible_connection") == "local" {
			a.Ignored = append(a.Ignored, awa.Clip(name)+", which is local")
			continue
		}
		a.add(s, a.lookUp(h, "ansible_port"))
	}
}

// lookUp returns a variable from the host itself, or otherwise from its nearest group. Among equally near groups, the
// last in alphabetical order wins.
func (a *ansible) lookUp(h *member, key string) string {
	value, seen := h.vars[key], map[string]bool{}
	for level := h.groups; value == "" && len(level) > 0; {
		var parents []string
		for _, name := range slices.Sorted(slices.Values(level)) {
			if g := a.groups[name]; g != nil && !seen[name] {
				value, parents, seen[name] = cmp.Or(g.vars[key], value), append(parents, g.groups...), true
			}
		}
		level = parents
	}
	if all := a.groups["all"]; all != nil {
		return cmp.Or(value, all.vars[key])
	}
	return value
}
