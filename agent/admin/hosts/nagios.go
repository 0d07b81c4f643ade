package hosts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// nagiosNull is the value that unsets a directive.
const nagiosNull = "null"

func nagios() Language {
	return Language{
		needs:        "commands.cfg and templates.cfg",
		reserved:     []string{"localhost", nagiosNull},
		writeGroup:   (*file).nagiosGroup,
		writeHost:    (*file).nagiosHost,
		writeService: (*file).nagiosService,
	}
}

func (f *file) nagiosGroup(g group) {
	f.printf("\ndefine hostgroup {\n")
	f.directive("hostgroup_name", f.groupName(g))
	f.directive("alias", g.key+"="+f.nagiosText(g.value))
	f.printf("}\n")
}

func (f *file) nagiosHost(h host) {
	f.printf("\ndefine host {\n")
	if f.HostTemplate == "" { // not linux-server, which notifies only during working hours
		f.directive("use", "are-we-alive-node,generic-host")
		f.directive("contact_groups", "admins")
	} else {
		f.directive("use", f.HostTemplate+",are-we-alive-node")
	}
	f.directive("host_name", h.name)
	address := h.node.Host // also of a website: the default is the host's name, which may lead to another server
	if address == nagiosNull {
		address = f.replace(address, address+".")
	}
	f.directive("address", address)
	f.directive("check_command", "check_awa_node!"+h.node.Name+"!--last-state $HOSTSTATE$,$HOSTSTATETYPE$")
	f.nagiosSilence(h)
	if len(h.groups) > 0 {
		f.directive("hostgroups", "+"+strings.Join(h.groups, ",")) // + keeps the groups of templates
	}
	f.nagiosAgents()
	f.nagiosLabels(h)
	f.printf("}\n")
}

func (f *file) nagiosService(h host) {
	f.printf("\ndefine service {\n")
	if f.ServiceTemplate == "" {
		f.directive("use", "are-we-alive-node-service,generic-service")
	} else {
		f.directive("use", f.ServiceTemplate+",are-we-alive-node-service")
	}
	f.directive("host_name", h.name)
	f.directive("service_description", serviceName)
	// The service of a host that is DOWN is hard at once, without a notification.
	const lastState = "--last-state $SERVICESTATE$,$SERVICENOTIFICATIONNUMBER$"
	f.directive("check_command", "check_awa_node_service!"+h.node.Name+"!"+lastState)
	f.nagiosSilence(h)
	f.nagiosAgents()
	f.nagiosLabels(h)
	f.printf("}\n")
}

func (f *file) nagiosAgents() {
	f.directive("_AWA_AGENTS", strings.Join(f.Agents, ","))
	if f.KeyFile != nil {
		f.directive("_AWA_OPTIONS", "--key-file "+cmp.Or(*f.KeyFile, "''"))
	}
}

// nagiosLabels writes the labels as custom variables, whose names Nagios converts to upper case. Of several keys that
// differ only in case, all but the lower-case one get a checksum.
func (f *file) nagiosLabels(h host) {
	labels := h.node.Labels
	spellings := map[string]int{}
	for key := range labels {
		spellings[strings.ToUpper(key)]++
	}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		name := strings.ToUpper(key)
		if spellings[name] > 1 && key != strings.ToLower(key) {
			name = f.replace(key, name+"+"+strings.ToUpper(checksum(key)))
		}
		if labels[key] != "" {
			f.directive("_AWA_LABEL_"+name, f.nagiosText(labels[key]))
		}
	}
}

// nagiosText returns a line of text with percent-encoding for all that Nagios has no escape for: the characters of
// comments, continued lines and macros, blanks at either end, and null. It also encodes quotes, because Nagios pastes
// variables into shell commands as they are.
func (f *file) nagiosText(text string) string {
	var b strings.Builder
	for i, c := range []byte(text) {
		isOuterBlank := c == ' ' && (i == 0 || i == len(text)-1)
		startsNull := i == 0 && text == nagiosNull
		if isOuterBlank || startsNull || strings.IndexByte(";\\$'\"`", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return f.replace(text, b.String())
}

func (f *file) directive(name, value string) { f.printf("    %-23s %s\n", name, value) }
