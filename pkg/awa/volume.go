package awa

import (
	"cmp"
	"strings"

	"are-we-alive/pkg/words"
)

// VolumeFault is what is wrong with one file system. Make one with NewVolumeFault.
type VolumeFault struct {
	Point string     `json:"mount_point"`
	Kind  VolumeKind `json:"fault"`
}

// VolumeKind is a kind of VolumeFault. It appears in JSON, so its values don't change.
type VolumeKind string

// The kinds of VolumeFault.
const (
	VolumeLostDisk  VolumeKind = "lost_disk"
	VolumeShutDown  VolumeKind = "shut_down"
	VolumeReadOnly  VolumeKind = "read_only"
	VolumeNeedsFsck VolumeKind = "needs_fsck"
	VolumeHadError  VolumeKind = "had_error"
	VolumeNoSpace   VolumeKind = "no_space"
	VolumeNoInodes  VolumeKind = "no_inodes"
)

// volumeWords are a stored format: silences, the ledger of notifications and Vitals.Disks have a fault in these words.
var volumeWords = map[VolumeKind]string{
	VolumeLostDisk:  "has lost its disk",
	VolumeShutDown:  "was shut down after an error",
	VolumeReadOnly:  "became read-only after an error",
	VolumeNeedsFsck: "had an error and needs fsck",
	VolumeHadError:  "had a disk error",
	VolumeNoSpace:   "has no space left",
	VolumeNoInodes:  "has no inodes left",
}

// String returns the words that follow a mount point: "has no space left".
func (k VolumeKind) String() string { return cmp.Or(volumeWords[k], string(k)) }

// maxMountPoint limits VolumeFault.Point in bytes, so that a fault fits into MaxText.
const maxMountPoint = MaxText - 100

// nextVolume is what stands between two faults in a text. It includes the start of the second mount point.
const nextVolume = ", /"

// NewVolumeFault returns the fault of the file system at a mount point, which can be any absolute path.
func NewVolumeFault(point string, kind VolumeKind) VolumeFault {
	point = words.OneLine(words.CutBytes(point, maxMountPoint, "…"))
	return VolumeFault{Point: strings.ReplaceAll(point, nextVolume, ",?/"), Kind: kind}
}

// String returns the fault in its stored form: "/var/log has no space left".
func (f VolumeFault) String() string {
	if f.Kind == "" { // see ParseVolumeFaults
		return f.Point
	}
	return f.Point + " " + f.Kind.String()
}

// VolumeFaults are the faults of several file systems.
type VolumeFaults []VolumeFault

// Strings returns the stored form of each fault.
func (all VolumeFaults) Strings() (texts []string) {
	for _, f := range all {
		texts = append(texts, f.String())
	}
	return texts
}

// String returns the faults in their stored form: "/tmp has no space left, /home has no inodes left".
func (all VolumeFaults) String() string { return strings.Join(all.Strings(), ", ") }

// Fitting returns as many of the faults as fit into an answer, which is at least one.
func (all VolumeFaults) Fitting() VolumeFaults {
	size := 0
	for i, f := range all {
		size += len(f.String())
		if size > MaxText {
			return all[:i]
		}
	}
	return all
}

// ParseVolumeFaults reads the stored form of some faults. A fault with unknown words has all its text as Point.
func ParseVolumeFaults(text string) (all VolumeFaults) {
	if text == "" {
		return nil
	}
	for i, entry := range strings.Split(text, nextVolume) {
		if i > 0 {
			entry = "/" + entry
		}
		all = append(all, parseVolumeFault(entry))
	}
	return all
}

func parseVolumeFault(entry string) VolumeFault {
	for kind, ending := range volumeWords {
		if point, found := strings.CutSuffix(entry, " "+ending); found {
			return VolumeFault{Point: point, Kind: kind}
		}
	}
	return VolumeFault{Point: entry}
}

// HasVolumes reports whether the code is about the file systems that Vitals.VolumesOf returns.
func (c HealthCode) HasVolumes() bool {
	return c == FileSystemFailed || c == FileSystemError || c == FileSystemFull
}

// VolumesOf returns the file systems that have a code. An agent of version 0.1.0 sends only their text.
func (v Vitals) VolumesOf(code HealthCode) VolumeFaults {
	if all := v.Volumes[code]; len(all) > 0 || !code.HasVolumes() {
		return all
	}
	return ParseVolumeFaults(v.Disks[code])
}

func checkVolumes(volumes map[HealthCode]VolumeFaults) error {
	err := checkRange("the size of volumes", len(volumes), maxDiskCodes)
	for code, all := range volumes {
		err = cmp.Or(err,
			checkWord("a code in volumes", string(code), false),
			checkRange("the size of a list in volumes", len(all), len(all.Fitting())),
		)
		for _, f := range all {
			err = cmp.Or(err, checkWord("a fault in volumes", string(f.Kind), false))
		}
	}
	return err
}
