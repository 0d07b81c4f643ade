package awa

import "are-we-alive/pkg/words"

// The commands that the advice for several problems has. They must not be modified.
var (
	ReadLog       = words.Step{Purpose: "Read its agent's log", Command: "journalctl -u awa-agent -e"}
	ReadLastBoot  = words.Step{Purpose: "See what it logged last", Command: "journalctl -b -1 -e"}
	ReadKernelLog = words.Step{Purpose: "Read its kernel log", Command: "journalctl -k -e"}
	StartAgent    = words.Step{Purpose: "Start its agent", Command: "systemctl start awa-agent"}
	RestartAgent  = words.Step{Purpose: "Restart its agent", Command: "systemctl restart awa-agent"}
	ReloadAgent   = words.Step{Purpose: "Reload its agent", Command: "systemctl reload awa-agent"}
	RunDoctor     = words.Step{Purpose: "Diagnose its agent", Command: "awa-agent doctor"}
	ListNodes     = words.Step{Purpose: "Show its node list", Command: "awa-agent node list"}
)

// SetNode returns the step that runs node set with some arguments.
func SetNode(args string) words.Step {
	return words.Step{Purpose: "Change the node", Command: "awa-agent node set " + args, Edits: true}
}
