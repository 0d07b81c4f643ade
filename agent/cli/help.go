package cli

import (
	"github.com/alecthomas/kong"

	"are-we-alive/pkg/awa"
)

// vars returns the ${…} variables of the flag tags: defaults, and help texts that are too long for a tag.
func vars() kong.Vars {
	const dataDir = " (" + awa.DataDir + ")."
	const logFormat, logLevel, webNodes = "text", "info", "all"
	return kong.Vars{
		"version": "awa-agent " + awa.Version,
		"watch":   awa.DefaultWatch.String(), "ping_timeout": awa.DefaultPingTimeout.String(), "data_dir": awa.DataDir,
		"key_file": awa.ClusterKeyFile, "web_nodes": webNodes, "log_format": logFormat, "log_level": logLevel,
		"tcp_interval": awa.DefaultTCPInterval.String(),

		"help_agent":        "Agent to ask; with several, the first that answers. Default: check.json, or this server's agent.",
		"help_key_file":     "Key file; use \"\" for no key. Default: " + awa.ClusterKeyFile + ", if it exists.",
		"help_key_new":      "File to write; it must not exist (" + awa.ClusterKeyFile + "). - is standard output.",
		"help_changes_file": "File with changes that an agent saved (SET_ASIDE); print the commands that make them again.",
		"help_key_for":      "Local user who gets the key, in a file that check_awa finds.",
		"help_role":         "Permissions: check (read only) or member (everything).",

		"help_config":      "Configuration file. Default: ./" + awa.ConfigName + " or " + awa.ConfigFile + ".",
		"help_my_host":     "DNS name or IP address at which other servers reach this node. Default: the host name.",
		"help_set_my_host": "DNS name or IP address at which other servers reach this server. Default: the host name.",
		"help_my_port": "Port at which other servers reach this node. Default: the --listen port, or " +
			awa.DefaultPort.String() + ".",
		"help_label":        "Label for this node; can be repeated. In the configuration: \"labels\": {\"role\": \"db\"}.",
		"help_ephemeral":    "Remove this node after it has been offline for this long, such as 72h. Default: never.",
		"help_listen":       "Address to listen on. Default: all with a key or --insecure, otherwise my_host.",
		"help_data_dir":     "Directory of the node list" + dataDir,
		"help_first":        "Start a new cluster if the data directory has no node list.",
		"help_cluster_name": "Name of the cluster, if it has none yet; see awa-agent cluster name.",
		"help_join":         "Agents of the cluster to join; one that answers is enough.",
		"help_take_over":    "Take this node over from its old agent at once. Stop the old agent yourself.",
		"help_insecure": "Allow a key file that others can read, or listen beyond loopback without a key, so that " +
			"anyone can change the node list.",
		"help_watch":   "Time between background checks (" + awa.DefaultWatch.String() + ").",
		"help_timeout": "How long a node may take to answer (" + awa.DefaultPingTimeout.String() + ").",
		"help_tcp_interval": "Least time between two probes of an open port by one agent (" +
			awa.DefaultTCPInterval.String() + "). Less can trip a firewall's rate limit.",
		"help_web": "Serve the status page, metrics and health checks without a key: on 127.0.0.1, or :" +
			awa.DefaultWebPort.String() + " for all addresses. Default: off.",
		"help_web_nodes": "Nodes in /metrics: all, own or none (" + webNodes + ").",
		"help_on_event":  "Script that one agent runs with events as JSON on standard input. Set it on all agents.",
		"help_on_event_repeat": "While a problem lasts, run the on_event script again after this time, such as 5m. " +
			"Default: never.",
		"help_notify": "Where to send notifications, such as ntfy://ntfy.sh/TOPIC. Set it in each agent's " +
			"configuration file: other users can see a command line.",
		"help_heartbeat_url": "URL that one agent calls every minute, for an outside watchdog. Set it on all agents.",
		"help_checks":        `Commands that check this server, by name: {"sshd": "systemctl is-active ssh"}.`,
		"help_since":         "Only events since this time: 24h, 7d or 2026-11-25T18:00:00Z.",
		"help_availability":  "Show for which share of the time each node was online over 24 hours, 7 days and 30 days.",

		"help_log_format": "Format of the log on stderr: text or json (" + logFormat + ").",
		"help_log_level":  "What is logged: debug, info, warn or error (" + logLevel + ").",

		"help_node_port": "Port of its agent (" + awa.DefaultPort.String() + "). With --tcp one or more ports, such as 22,443 (" +
			defaultTCPPort + ").",
		"help_tcp":         "The node has no agent: it is online while one of its ports is open.",
		"help_import_port": "Ports of servers for which the file names none, such as 22,443 (" + defaultTCPPort + ").",
		"help_set_tcp":     "Watch the node by its port, without an agent.",
		"help_from":        "With --tcp or --ping: only agents with this label watch the node; repeat to require several.",
		"help_set_from":    "Label that agents need to watch this node without an agent; K= removes it; can be repeated.",
		"help_import_ping": "Watch the servers by ping, and ignore the ports in the file.",
		"help_import_from": "Label that agents need to watch the servers; K= removes it; can be repeated.",
		"help_event_node":  "Only what happened to the node of this name; can be repeated.",
		"help_maintain": "Put nodes under maintenance for a time: they are pinged and shown, and never a " +
			"problem.",
		"help_until_online": "End the maintenance and notify when the node is back, or after an hour if it never " +
			"goes offline.",
		"help_set_ephemeral":   "Remove the node after it has been offline for this long, such as 72h, or \"never\".",
		"help_label_selection": "Select nodes by label instead of by name; repeat to require several.",

		"help_recover_data_dir": "Data directory of a stopped agent" + dataDir,
		"help_recover_force":    "Recover even if most voters may be running, or another agent has a longer node list.",
		"help_restore_data_dir": "Empty data directory of a stopped agent" + dataDir,
	}
}
