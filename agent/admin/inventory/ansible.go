package inventory

import (
	"fmt"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// maxAnsibleSteps limits the work on one inventory, because ranges, parent groups and YAML aliases multiply. It allows
// for awa.MaxNodes hosts in 50 groups each.
const maxAnsibleSteps = 2 * 50 * awa.MaxNodes

// listAdvice is the remedy for inventories that only Ansible can read.
const listAdvice = "import the output of ansible-inventory --list -i FILE"

// ansible is an inventory that is being read. The reader of each format fills it with hosts and groups. Then finish
// works out each host's groups and variables by the rules of ansible-core 2.14.
type ansible struct {
	list    *List
	hosts   map[string]*ansibleHost
	order   []*ansibleHost
	groups  map[string]*ansibleGroup
	notes   []ansibleNote
	noted   map[string]bool
	steps   int
	stopped bool // by a problem that affects the whole inventory
}

type ansibleHost struct {
	name    string
	line    int
	vars    ansibleVars
	groups  []*ansibleGroup // those that list it, possibly more than once
	label   string          // the value of its label "group"
	invalid bool            // a problem was reported for one of its lines
}

// ansibleNote describes a part of the inventory that is ignored.
type ansibleNote struct {
	line int
	what string
}

func (l *List) newAnsible(format string) *ansible {
	l.Format = "an Ansible inventory (" + format + ")"
	return &ansible{
		list:   l,
		hosts:  map[string]*ansibleHost{},
		groups: map[string]*ansibleGroup{},
		noted:  map[string]bool{},
	}
}

// addPattern adds the hosts of a pattern, such as web[01:20]:2222, to a group and returns them.
func (a *ansible) addPattern(pattern string, line int, group *ansibleGroup, vars ansibleVars) []*ansibleHost {
	pattern, port := cutPatternPort(pattern)
	names, err := expandRanges(pattern)
	if err != nil {
		a.list.problem(line, "%v", err)
		return nil
	}
	var hosts []*ansibleHost
	for _, name := range names {
		isNew := a.hosts[name] == nil
		h := a.addHost(name, line, group)
		switch {
		case port == "":
		case isNew:
			h.vars.set("ansible_port", ansibleValue{text: port})
		case h.vars["ansible_port"].text != port:
			a.ignore(line, "port %s of %s in line %d: Ansible reads it only from the host's first line",
				words.Clip(port), words.Clip(name), line)
		}
		// If a group has the host's name, Ansible gives the variables to that group.
		if namesake := a.groups[name]; namesake != nil && namesake.defined {
			namesake.vars.update(vars)
		} else {
			h.vars.update(vars)
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// addHost adds a host to a group and returns it.
func (a *ansible) addHost(name string, line int, group *ansibleGroup) *ansibleHost {
	a.spend(line, 1)
	h := a.hosts[name]
	if h == nil {
		h = &ansibleHost{name: name, line: line, vars: ansibleVars{}}
		a.hosts[name] = h
		a.order = append(a.order, h)
	}
	if len(a.order) > awa.MaxNodes {
		a.stop(line, tooMany, awa.MaxNodes)
	}
	if !isBuiltInGroup(group.name) {
		h.groups = append(h.groups, group)
		if h.label == "" {
			h.label = group.name
		}
	}
	return h
}

// finish adds the hosts to the list.
func (a *ansible) finish() {
	a.rankGroups()
	var servers []ansibleServer
	for _, h := range a.order {
		if a.done() {
			return
		}
		if s, ok := a.server(h); ok {
			servers = append(servers, s)
		}
	}
	if a.done() {
		return
	}
	for _, s := range servers {
		if s.err != nil {
			a.list.reject(s.Server, s.err)
			continue
		}
		a.list.add(s.Server, s.port)
	}
	a.list.excuseFullNames() // Ansible connects to them as they are
	for _, note := range a.notes {
		if len(servers) == 0 { // there will be no preview, so the error must show the cause
			a.list.problem(note.line, "ignored %s", note.what)
			continue
		}
		a.list.Ignored = append(a.list.Ignored, note.what)
	}
}

// ignore notes that a part of the inventory is left out. The text follows the word "Ignored".
func (a *ansible) ignore(line int, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	if !a.noted[what] {
		a.noted[what] = true
		a.notes = append(a.notes, ansibleNote{line: line, what: what})
	}
}

// stop reports a problem after which no host can be imported.
func (a *ansible) stop(line int, format string, args ...any) {
	if !a.stopped {
		a.list.problem(line, format, args...)
	}
	a.stopped = true
}

// done reports whether there is no point in reading further.
func (a *ansible) done() bool { return a.stopped || a.list.hopeless() }

// spend counts steps toward maxAnsibleSteps.
func (a *ansible) spend(line, steps int) {
	a.steps += steps
	if a.steps > maxAnsibleSteps {
		a.stop(line, "the inventory has too many hosts in too many groups: split it")
	}
}
