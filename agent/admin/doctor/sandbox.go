package doctor

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// dropIns is the directory of the service's drop-ins.
const dropIns = "/etc/systemd/system/awa-agent.service.d"

// sandboxOff returns the settings that turn the service's sandbox off. They cover the shipped unit, and the settings that
// administrators commonly add. Setuid programs need all of the first group, because most of its settings imply
// NoNewPrivileges.
func sandboxOff() []string {
	return strings.Fields(`
		NoNewPrivileges=no CapabilityBoundingSet=~ LockPersonality=no RestrictAddressFamilies= RestrictNamespaces=no
		RestrictRealtime=no RestrictSUIDSGID=no SystemCallArchitectures= SystemCallFilter= MemoryDenyWriteExecute=no
		PrivateDevices=no PrivateUsers=no ProtectClock=no ProtectHostname=no ProtectKernelLogs=no ProtectKernelModules=no
		ProtectKernelTunables=no

		DevicePolicy=auto InaccessiblePaths= PrivateMounts=no PrivateTmp=no ProcSubset=all ProtectControlGroups=no
		ProtectHome=no ProtectProc=default ProtectSystem=no ReadOnlyPaths= ReadWritePaths=`)
}

// privilegeKeys returns the names of the settings that give the service more than its user has in a shell.
func privilegeKeys() []string { return []string{"AmbientCapabilities", "SupplementaryGroups"} }

// sandboxKeys returns the names of all settings that can change a check's result.
func sandboxKeys() []string {
	keys := append(privilegeKeys(), "SystemCallErrorNumber", "UMask")
	for _, setting := range sandboxOff() {
		key, _, _ := strings.Cut(setting, "=")
		keys = append(keys, key)
	}
	return keys
}

// unitSettings returns the lines of the unit and its drop-ins that set one of keys, in order.
func (s Server) unitSettings(ctx context.Context, keys []string) (settings []string) {
	for line := range strings.Lines(s.Run(ctx, "systemctl", "cat", "awa-agent")) {
		key, value, _ := strings.Cut(line, "=")
		key = strings.TrimSpace(key)
		if slices.Contains(keys, key) {
			settings = append(settings, key+"="+strings.TrimSpace(value))
		}
	}
	return settings
}

// serviceProperties returns the service's effective settings, each as KEY=VALUE.
func (e *exam) serviceProperties(ctx context.Context) []string {
	return strings.Split(e.Run(ctx, "systemctl", "show", "--all", "awa-agent"), "\n")
}

// ignoresSetuid reports whether program is setuid, as sudo is, and the service can't gain privileges.
func (e *exam) ignoresSetuid(ctx context.Context, program string) bool {
	info, err := os.Stat(program)
	if err != nil || info.Mode()&fs.ModeSetuid == 0 {
		return false
	}
	return slices.Contains(e.serviceProperties(ctx), "NoNewPrivileges=yes")
}

// sandboxFault returns a fault that the sandbox causes. Its commands write a drop-in whose name sorts after the
// administrator's, with those settings of sandboxOff that aren't in effect yet.
func (e *exam) sandboxFault(ctx context.Context, text string) []Finding {
	current := e.serviceProperties(ctx)
	needed := slices.DeleteFunc(sandboxOff(), func(setting string) bool { return slices.Contains(current, setting) })
	const remedy = "Use another command, or turn the sandbox off for the agent and all its checks"
	return e.then("restart", Fault(text, remedy,
		"mkdir -p "+dropIns,
		`printf '%s\n' '[Service]' '`+strings.Join(needed, "' '")+"' >>"+dropIns+"/zz-sandbox-off.conf",
		"systemctl daemon-reload"))
}
