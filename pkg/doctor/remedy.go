package doctor

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"are-we-alive/pkg/awa"
)

// then appends a systemctl command to commands if the agent is a service.
func (e *exam) then(verb string, commands ...string) []string {
	if e.unit().ours {
		return append(commands, "systemctl "+verb+" awa-agent")
	}
	return commands
}

// byHand returns the manual step to append to a remedy if the agent is not a service. It complements exam.then.
func (e *exam) byHand(what string) string {
	if e.unit().ours {
		return ""
	}
	return ", then " + what + " the agent"
}

// Quote quotes s for a shell, if necessary.
func Quote(s string) string {
	if regexp.MustCompile(`^[A-Za-z0-9/._:@%+-]+$`).MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// on returns a shell command that runs command on nodes through ssh.
func on(nodes []awa.Node, command string) string {
	var hosts []string
	for _, n := range nodes[:min(len(nodes), maxNames)] {
		if awa.CheckHost(n.Host) == nil && !strings.HasPrefix(n.Host, "-") {
			hosts = append(hosts, n.Host)
		}
	}
	switch len(hosts) {
	case 0:
		return command
	case 1:
		return "ssh " + hosts[0] + " " + command
	}
	return "for h in " + strings.Join(hosts, " ") + "; do ssh $h " + command + "; done"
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
	file := Quote(s.ConfigFile)
	old, is := s.Settings[key]
	var text string
	switch {
	case s.ConfigFile == "":
		return fmt.Sprintf(`echo '{"%s": "%s"}' >%s`, key, value, awa.ConfigFile)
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
func (s Server) Edit(key string) string { return "vi +/" + Quote(key) + " " + Quote(s.ConfigFile) }

// letIn returns the commands that open a port in the firewall of this server.
func letIn(port awa.Port, v6 bool) []string {
	switch {
	case exists("/run/firewalld"):
		return []string{fmt.Sprintf("firewall-cmd --permanent --add-port=%s/tcp && firewall-cmd --reload", port)}
	case isUFW():
		return []string{fmt.Sprintf("ufw allow %s/tcp", port)}
	case exists("/usr/sbin/nft") && !exists("/usr/sbin/iptables"):
		return []string{fmt.Sprintf("nft insert rule inet filter input tcp dport %s accept", port)}
	case v6:
		return []string{fmt.Sprintf("ip6tables -I INPUT -p tcp --dport %s -j ACCEPT", port)}
	}
	return []string{fmt.Sprintf("iptables -I INPUT -p tcp --dport %s -j ACCEPT", port)}
}

// isUFW reports whether Ubuntu's firewall is on.
func isUFW() bool {
	text, _ := awa.ReadFile("/etc/ufw/ufw.conf", 64<<10, nil) // missing on most servers
	return regexp.MustCompile(`(?m)^ENABLED=yes`).Match(text)
}
