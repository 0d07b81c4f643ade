package hosts

import (
	"maps"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// Check attempts before Icinga notifies. Checks are 1 min apart, and 30 s after a failure.
const (
	// icingaHostAttempts leaves the timer a minute to drop the host of a removed node.
	icingaHostAttempts = 3
	// icingaServiceAttempts takes at least 3 min, and the host at most 2 min. Icinga sends no notification for a service
	// whose host is already hard DOWN, so a dead node causes only one.
	icingaServiceAttempts = 7
)

func icinga() Language {
	return Language{
		needs:        "are-we-alive-commands.conf and are-we-alive-apply.conf",
		reserved:     []string{"generic-host", "awa-node-host"}, // templates and hosts share their names
		writeGroup:   (*file).icingaGroup,
		writeHost:    (*file).icingaHost,
		writeService: (*file).icingaService,
		writeEnd:     (*file).icingaExisting,
	}
}

func (f *file) icingaGroup(g group) {
	f.printf("\nobject HostGroup %s {\n", icingaString(f.groupName(g)))
	f.printf("\tdisplay_name = %s\n}\n", icingaString(g.key+"="+g.value))
}

// icingaHost writes a host, unless it is the server that Icinga runs on: the default configuration has that one.
func (f *file) icingaHost(h host) {
	f.printf("\nif (NodeName != %[1]s) { object Host %[1]s {\n", icingaString(h.name))
	f.printf("\timport \"awa-node-host\"\n")
	f.printf("\tmax_check_attempts = %d\n", icingaHostAttempts)
	f.printf("\tvars.awa_verbose = true\n") // adds the advice
	if f.HostTemplate == "" {
		f.printf("\tvars.notification.mail = { groups = [ \"icingaadmins\" ] }\n")
	} else {
		f.printf("\timport %s\n", icingaString(f.HostTemplate))
	}
	f.printf("\tcheck_command = \"awa-node\"\n")
	switch {
	case len(h.node.From()) > 0, h.node.IsOutboundOnly(): // Icinga's default rules would ping it in vain
	case h.node.Kind() == awa.KindHTTP: // a ping says nothing about a website, and many drop it
	case strings.Contains(h.node.Host, ":"):
		f.printf("\taddress6 = %s\n", icingaString(h.node.Host))
	default:
		f.printf("\taddress = %s\n", icingaString(h.node.Host))
	}
	if len(h.groups) > 0 {
		f.printf("\tgroups += %s\n", icingaArray(h.groups))
	}
	f.printf("\tvars.awa_node = %s\n", icingaVariable(h.node.Name))
	f.icingaLastState(h, "host", "")
	f.icingaAgents()
	f.icingaLabels(h)
	f.printf("} }\n")
}

// icingaService writes a node's service. It is an object only if this file has its host too. Otherwise it comes from
// an apply rule, which is valid even if the host is missing.
func (f *file) icingaService(h host) {
	if h.exists {
		f.printf("\ntemplate Service %s {\n", icingaString(icingaTemplatePrefix+h.name))
		f.icingaServiceSettings(h)
		f.printf("}\n")
		return
	}
	f.printf("\nif (NodeName != %s) { object Service %s {\n", icingaString(h.name), icingaString(serviceName))
	f.icingaServiceSettings(h)
	f.printf("\thost_name = %s\n", icingaString(h.name))
	f.printf("} } else { apply Service %s {\n", icingaString(serviceName))
	f.printf(icingaRuleStart)
	f.icingaServiceSettings(h)
	f.printf("\tassign where host.name == %s\n} }\n", icingaString(h.name))
}

// icingaTemplatePrefix starts the name of the service template for an existing host.
const icingaTemplatePrefix = serviceName + ":"

// icingaRuleStart keeps a service out of its host's zone, whose satellite lacks this file. It also skips the hosts
// that get the service from are-we-alive-host.conf.
const icingaRuleStart = `	zone = ""
	ignore where host.check_command == "awa-host"
`

// icingaHasNode defines the filter of the rule for existing hosts. Icinga knows all hosts only when it applies rules,
// so the first call warns of the missing ones. packaging/hosts/awa-hosts prints that warning.
const icingaHasNode = `var awa_state = { has_warned = false }
var awa_has_node = function(host) use (awa_hosts, awa_state) {
	if (!awa_state.has_warned) {
		awa_state.has_warned = true
		var missing = keys(awa_hosts).filter(name => !get_host(name))
		if (len(missing) > 0) {
			log(LogWarning, "awa-hosts", "nodes without a host get no service: " + len(missing) + ", such as " + missing[0])
		}
	}
	return awa_hosts[host.name] == true
}
`

// icingaExisting writes one rule for all existing hosts. Icinga 2.13 tries each rule on each host, so a rule for each
// of 3,000 hosts would take half a minute to load.
func (f *file) icingaExisting(hosts []host) {
	existing := slices.DeleteFunc(slices.Clone(hosts), func(h host) bool { return !h.exists })
	if len(existing) == 0 {
		return
	}
	f.printf("\nvar awa_hosts = {\n")
	for _, h := range existing {
		f.printf("\t%s = true\n", icingaString(h.name))
	}
	f.printf("}\n%s", icingaHasNode)
	f.printf("\napply Service %s use (awa_has_node) {\n", icingaString(serviceName))
	f.printf(icingaRuleStart)
	f.printf("\timport %s + host.name\n", icingaString(icingaTemplatePrefix))
	f.printf("\tassign where awa_has_node(host)\n}\n")
}

func (f *file) icingaServiceSettings(h host) {
	f.printf("\timport \"awa-service\"\n")
	f.printf("\tmax_check_attempts = %d\n", icingaServiceAttempts)
	f.printf("\tvars.awa_verbose = true\n")
	f.printf("\tvars.awa_checks = \"critical\"\n")
	if f.ServiceTemplate != "" {
		f.printf("\timport %s\n", icingaString(f.ServiceTemplate))
	}
	f.printf("\tcheck_command = \"awa\"\n")
	f.printf("\tvars.awa_nodes = %s\n", icingaVariable(h.node.Name))
	f.icingaLastState(h, "service", serviceName)
	f.icingaAgents()
	f.icingaLabels(h)
}

func (f *file) icingaAgents() {
	f.printf("\tvars.awa_agents = %s\n", icingaArray(f.Agents))
	if f.KeyFile != nil {
		f.printf("\tvars.awa_key_file = %s\n", icingaVariable(*f.KeyFile))
	}
}

// icingaLabels writes the labels into a dictionary of their own. Directly in vars, a label such as os or awa_agents
// would trigger apply rules or change the check.
func (f *file) icingaLabels(h host) {
	labels := h.node.Labels
	if len(labels) == 0 {
		return
	}
	f.printf("\tvars.awa_label = {\n")
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		f.printf("\t\t%s = %s\n", icingaString(key), icingaVariable(labels[key]))
	}
	f.printf("\t}\n")
}

// icingaString returns a line of text as a string literal.
func icingaString(text string) string {
	return `"` + strings.ReplaceAll(strings.ReplaceAll(text, `\`, `\\`), `"`, `\"`) + `"`
}

// icingaVariable is like icingaString, for a custom variable, in which Icinga expands macros.
func icingaVariable(text string) string { return icingaString(strings.ReplaceAll(text, "$", "$$")) }

func icingaArray(texts []string) string {
	literals := make([]string, len(texts))
	for i, text := range texts {
		literals[i] = icingaString(text)
	}
	return "[ " + strings.Join(literals, ", ") + " ]"
}
