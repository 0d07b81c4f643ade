package service

import (
	"os"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// envJobs names the file to which the unit writes the output of systemctl list-jobs before it stops the agent. systemd
// has no other way to report why a service is stopped.
const envJobs = "AWA_JOBS_FILE"

// envBootID is the variable that carries systemd's boot id. With the unit's ProtectProc=, an agent in a container would
// otherwise read the host's boot id.
const envBootID = "AWA_BOOT_ID"

// envEnded names the file in which the unit notes how the agent's process ended.
const envEnded = "AWA_ENDED_FILE"

// jobsAge is the maximum age of the jobs file. An older file is from an earlier stop.
const jobsAge = 20 * time.Second

// maxJobs is the size limit of the jobs file, in bytes.
const maxJobs = 1 << 20

// stopReason returns why the agent is being stopped. began is its start time.
func stopReason(began time.Time) awa.StopReason {
	path := os.Getenv(envJobs)
	if path == "" {
		return awa.StopSignal
	}
	info, err := os.Stat(path)
	if err != nil || time.Since(info.ModTime()) > jobsAge || info.ModTime().Before(began) {
		return awa.StopSignal
	}
	b, err := files.Read(path, maxJobs, nil)
	if err != nil {
		return awa.StopService
	}
	return reasonOf(string(b))
}

// ownUnit is the prefix of the agent's unit name.
const ownUnit = "awa-agent"

// reasonOf derives the stop reason from systemd's jobs, one per line: number, unit, type, state.
func reasonOf(jobs string) awa.StopReason {
	rebootTargets := []string{"reboot.target", "kexec.target", "soft-reboot.target"}
	shutdownTargets := []string{"shutdown.target", "poweroff.target", "halt.target", "exit.target"}
	reason := awa.StopService
	for line := range strings.Lines(jobs) {
		fields := strings.Fields(line)
		if len(fields) < 3 {
			continue
		}
		unit, job := fields[1], fields[2]
		switch {
		case job == "start" && slices.Contains(rebootTargets, unit):
			return awa.StopReboot
		case job == "start" && slices.Contains(shutdownTargets, unit):
			reason = awa.StopShutdown
		case strings.HasPrefix(unit, ownUnit) && strings.Contains(job, "restart") && reason == awa.StopService:
			reason = awa.StopRestart
		}
	}
	return reason
}
