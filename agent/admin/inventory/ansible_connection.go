package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"are-we-alive/pkg/words"
)

// ansibleServer is a host with its variables applied.
type ansibleServer struct {
	Server
	port string
	err  error // why its address or port is unknown
}

// server works out where Ansible would connect to a host. It reports false if the host is left out.
func (a *ansible) server(h *ansibleHost) (ansibleServer, bool) {
	if h.invalid {
		return ansibleServer{}, false
	}
	s := ansibleServer{Name: withoutUser(h.name), Line: h.line}
	if h.label != "" {
		s.Labels = map[string]string{"group": h.label}
	}
	vars := ansibleVars{}
	for _, g := range a.groupsOf(h) {
		vars.update(g.vars)
		if !isBuiltInGroup(g.name) {
			s.Groups = append(s.Groups, g.name)
		}
	}
	vars.update(h.vars)
	slices.Sort(s.Groups)

	name := words.Clip(s.Name)
	connection := vars["ansible_connection"]
	plugin := connection.text[strings.LastIndexByte(connection.text, '.')+1:] // without its collection
	hostVar, host := vars.first(connectionVars(plugin, "host"))
	portVar, port := vars.first(connectionVars(plugin, "port"))
	switch {
	case isLocalHost(h.name, plugin, host):
		a.ignore(h.line, "%s, which is local", name)
		a.list.Unaddressed = append(a.list.Unaddressed, s.Server)
		return s, false
	case isIndirectPlugin(plugin):
		a.ignore(h.line, "%s, which Ansible reaches through %s and not at an address", name, plugin)
		a.list.Unaddressed = append(a.list.Unaddressed, s.Server)
		return s, false
	case host.flaw != "":
		s.err = fmt.Errorf("%s of %s is %s: set it to the address", hostVar, name, host.flaw)
	case port.flaw != "":
		s.err = fmt.Errorf("%s of %s is %s: set it to the port number", portVar, name, port.flaw)
	case connection.flaw != "":
		a.ignore(h.line, "ansible_connection of %s, which is %s", name, connection.flaw)
	}
	s.Host = withoutUser(host.text)
	s.port = cmp.Or(port.text, defaultPluginPort(plugin, vars))
	if s.Host != "" && isIP(s.Name) {
		s.Name = strings.Trim(strings.ReplaceAll(s.Name, ":", "-"), "-") // a name can't have the colons of IPv6
	}
	return s, true
}

// connectionVars returns the variables from which a connection plugin takes its "host" or "port", the strongest first.
// This order applies after inheritance, so a group's ansible_ssh_port overrides a host's ansible_port.
func connectionVars(plugin, option string) []string {
	general := "ansible_" + option
	ssh := "ansible_ssh_" + option
	switch plugin {
	case "winrm", "psrp", "httpapi":
		return []string{"ansible_" + plugin + "_" + option, general, ssh}
	case "paramiko", "paramiko_ssh":
		return []string{"ansible_paramiko_" + option, ssh, general}
	case "network_cli", "netconf":
		return []string{general, ssh}
	}
	return []string{ssh, general}
}

// defaultPluginPort returns the default port of a connection plugin, or "" if it uses the SSH port.
func defaultPluginPort(plugin string, vars ansibleVars) string {
	switch plugin {
	case "winrm", "psrp":
		scheme := vars["ansible_winrm_scheme"]
		if plugin == "psrp" {
			scheme = vars["ansible_psrp_protocol"]
		}
		if scheme.text == "http" {
			return "5985"
		}
		return "5986"
	case "httpapi":
		switch strings.ToLower(vars["ansible_httpapi_use_ssl"].text) {
		case "true", "yes", "on", "1", "t", "y":
			return "443"
		}
		return "80"
	case "netconf":
		return "830"
	}
	return ""
}

// isLocalHost reports whether a host is the server that runs Ansible. The local plugin alone doesn't mean that: network
// devices use it too, with their own address.
func isLocalHost(name, plugin string, host ansibleValue) bool {
	hasAddress := host.flaw != "" || !slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, host.text)
	if hasAddress {
		return name == "localhost" && plugin == "local"
	}
	return name == "localhost" || plugin == "local"
}

// isIndirectPlugin reports whether a connection plugin takes the ID of a container or a virtual machine instead of an
// address.
func isIndirectPlugin(plugin string) bool {
	switch plugin {
	case "aws_ssm", "buildah", "chroot", "docker", "docker_api", "funcd", "incus", "iocage", "jail", "kubectl",
		"libvirt_lxc", "libvirt_qemu", "lxc", "lxd", "nsenter", "oc", "podman", "qubes", "saltstack", "vmware_tools",
		"zone":
		return true
	}
	return false
}

// withoutUser returns the host of USER@HOST, which works in an inventory because ssh accepts it.
func withoutUser(host string) string { return host[strings.LastIndexByte(host, '@')+1:] }
