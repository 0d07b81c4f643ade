package doctor

import (
	"context"
	"fmt"
	"os"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// pingPermission reports an agent that may not send pings. That is a fault only if it has ping nodes to watch.
func pingPermission(_ context.Context, e *exam) []Finding {
	if !e.local().self.CantPing {
		return nil
	}
	var unchecked []awa.Node
	own := e.ownNode()
	for _, n := range e.list().nodes {
		mayWatch := own.HasLabels(n.From()) && (n.From() != nil || !own.IsOutboundOnly())
		if n.Kind() == awa.KindPing && mayWatch {
			unchecked = append(unchecked, n)
		}
	}
	if len(unchecked) == 0 {
		return Fine("The agent can't send pings, but has no ping node to watch")
	}
	text := "The agent isn't permitted to send pings, so it can't check " + names(unchecked)
	if e.Here {
		return Fault(text, "Only root can permit that (net.ipv4.ping_group_range). Without root, use a TCP port, such as 22",
			watchByPort(unchecked))
	}
	if e.unit().ours && !e.LacksNetRaw {
		return e.then("restart", Fault(text, "Give the service CAP_NET_RAW", grantCapability()...))
	}
	return e.then("restart", Fault(text, "As root, allow ping sockets", openPingRange(e.User.GID)...))
}

// watchByPort returns the command that turns ping nodes into nodes that are watched by the port of ssh.
func watchByPort(nodes []awa.Node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, words.ShellWord(n.Name))
	}
	return fmt.Sprintf(`for n in %s; do %s node set "$n" --tcp --port 22; done`, strings.Join(all, " "),
		conf.Program("awa-agent"))
}

// grantCapability returns the commands that let the service send pings. The drop-in's name sorts last, to override
// drop-ins that remove the capability. With PrivateUsers, the capability would not apply to the server's network.
func grantCapability() []string {
	return []string{
		"mkdir -p " + dropIns,
		`printf '%s\n' '[Service]' AmbientCapabilities=CAP_NET_RAW CapabilityBoundingSet=CAP_NET_RAW PrivateUsers=no >` +
			dropIns + "/zz-ping.conf",
		"systemctl daemon-reload",
	}
}

// openPingRange returns the commands that allow ping sockets for the group gid and the usual groups. Unlike a file
// capability, the setting survives an upgrade of the program.
func openPingRange(gid int) []string {
	const lastInContainer = 65535 // the kernel refuses a range that ends at an unmapped group
	const file = "/etc/sysctl.d/60-are-we-alive.conf"
	var first, last int // other programs may need the present range
	present, _ := os.ReadFile("/proc/sys/net/ipv4/ping_group_range")
	fmt.Sscan(string(present), &first, &last)
	setting := fmt.Sprint("net.ipv4.ping_group_range = 0 ", max(gid, last, lastInContainer))
	return []string{"echo '" + setting + "' >" + file, "sysctl -p " + file}
}

// watchers warns of nodes whose --from labels no agent has.
func watchers(_ context.Context, e *exam) (found []Finding) {
	nodes := e.list().nodes
	for _, u := range awa.FindUnwatched(nodes, nodes) {
		text := "No agent has " + u.LabelsText() + ", so " + names(u.Nodes) + verb(len(u.Nodes), " is", " are") + " not checked"
		const remedy = "With awa-agent node set, add --label to an agent or correct --from. This shows the labels"
		found = append(found, Warning(text, remedy, "awa-agent node list")...)
	}
	return found
}
