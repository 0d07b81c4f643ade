package doctor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
)

// then completes the remedy of a fault with the step that applies it: systemctl with verb if the agent is a service,
// and otherwise a restart by hand.
func (e *exam) then(verb string, found []Finding) []Finding {
	switch f := &found[0]; {
	case e.unit().ours:
		f.Commands = append(f.Commands, "systemctl "+verb+" awa-agent")
	case f.Remedy != restartIt:
		f.Remedy += ", then restart the agent"
	}
	return found
}

// restartIt is the remedy that is complete without a further step.
const restartIt = "Restart it"

// on returns a shell command that runs line on nodes through ssh.
func on(nodes []awa.Node, line string) string {
	var hosts []string
	for _, n := range nodes[:min(len(nodes), maxNames)] {
		if awa.CheckHost(n.Host) == nil && !strings.HasPrefix(n.Host, "-") {
			hosts = append(hosts, n.Host)
		}
	}
	switch len(hosts) {
	case 0:
		return line
	case 1:
		return "ssh " + hosts[0] + " " + line
	}
	return "for h in " + strings.Join(hosts, " ") + "; do ssh $h " + line + "; done"
}

// maxNames is how many nodes a finding names.
const maxNames = 20

// names joins the names of up to maxNames nodes, and counts the rest.
func names(nodes []awa.Node) string {
	var all []string
	for _, n := range nodes[:min(len(nodes), maxNames)] {
		all = append(all, n.Name)
	}
	if more := len(nodes) - maxNames; more > 0 {
		all = append(all, fmt.Sprintf("%d more", more))
	}
	return awa.Series(all, "and")
}

// verb returns the singular or plural form, depending on count.
func verb(count int, one, several string) string {
	if count == 1 {
		return one
	}
	return several
}

// Set returns the command that sets a configuration key to a string.
func (s Server) Set(key, value string) string {
	file := command.Quote(cmp.Or(s.ConfigFile, awa.ConfigFile))
	old, is := s.Settings[key]
	var text string
	switch {
	case len(s.Settings) == 0:
		return fmt.Sprintf(`echo '{"%s": "%s"}' >%s`, key, value, file)
	case !is:
		return fmt.Sprintf(`sed -i '0,/{/s||{"%s": "%s",|' %s`, key, value, file)
	case json.Unmarshal(old, &text) != nil:
		return s.Edit(key)
	}
	return fmt.Sprintf(`sed -i 's|"%s" *: *"[^"]*"|"%[1]s": "%s"|' %s`, key, value, file)
}

// Edit returns the command that opens the configuration at a key.
func (s Server) Edit(key string) string { return "vi +/" + key + " " + command.Quote(s.ConfigFile) }

// letIn returns the command that opens a port in the firewall of this server.
func letIn(port awa.Port, v6 bool) string {
	ufw, _ := awa.ReadFile("/etc/ufw/ufw.conf", 64<<10, nil) // Ubuntu's firewall; missing on most servers
	switch {
	case exists("/run/firewalld"):
		return fmt.Sprintf("firewall-cmd --permanent --add-port=%s/tcp && firewall-cmd --reload", port)
	case regexp.MustCompile(`(?m)^ENABLED=yes`).Match(ufw):
		return fmt.Sprintf("ufw allow %s/tcp", port)
	case exists("/usr/sbin/nft") && !exists("/usr/sbin/iptables"):
		return fmt.Sprintf("nft insert rule inet filter input tcp dport %s accept", port)
	case v6:
		return fmt.Sprintf("ip6tables -I INPUT -p tcp --dport %s -j ACCEPT", port)
	}
	return fmt.Sprintf("iptables -I INPUT -p tcp --dport %s -j ACCEPT", port)
}
