package notify

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// maxToldVolumes limits the file systems that an open alarm remembers. A finding names fewer.
const maxToldVolumes = 64

// hasNewVolume reports whether a finding lists a file system that its open alarm has never named. So one that comes and
// goes is told once.
func (c change) hasNewVolume(alarm sentEvent) bool {
	told := awa.ParseVolumeFaults(alarm.Volumes).Strings()
	isNew := func(f awa.VolumeFault) bool { return !slices.Contains(told, f.String()) }
	return slices.ContainsFunc(c.finding.Volumes, isNew)
}

// withVolumes returns the value of sentEvent.Volumes once some file systems have been named too. It drops the oldest.
func withVolumes(told string, current awa.VolumeFaults) string {
	isCurrent := func(f awa.VolumeFault) bool { return slices.Contains(current, f) }
	earlier := slices.DeleteFunc(awa.ParseVolumeFaults(told), isCurrent)
	room := max(0, maxToldVolumes-len(current))
	return append(earlier[max(0, len(earlier)-room):], current...).String()
}
