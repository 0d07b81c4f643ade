package notify

import (
	"slices"
	"strings"

	"are-we-alive/pkg/diagnosis"
)

// maxToldVolumes limits the file systems that an open alarm remembers. A finding names fewer.
const maxToldVolumes = 64

// hasNewVolume reports whether a finding lists a file system that its open alarm has never named. So one that comes and
// goes is told once.
func (c change) hasNewVolume(alarm sentEvent) bool {
	told := diagnosis.SplitFaults(alarm.Volumes)
	isNew := func(fault string) bool { return !slices.Contains(told, fault) }
	return c.finding.IsAboutVolumes() && slices.ContainsFunc(diagnosis.SplitFaults(c.finding.Detail), isNew)
}

// withVolumes returns the value of sentEvent.Volumes once a finding's detail has been sent too. It drops the oldest.
func withVolumes(told, detail string) string {
	current := diagnosis.SplitFaults(detail)
	isCurrent := func(fault string) bool { return slices.Contains(current, fault) }
	earlier := slices.DeleteFunc(diagnosis.SplitFaults(told), isCurrent)
	room := max(0, maxToldVolumes-len(current))
	return strings.Join(append(earlier[max(0, len(earlier)-room):], current...), diagnosis.FaultSeparator)
}
