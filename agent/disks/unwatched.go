package disks

import (
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// maxUnwatched limits the mount points in a ping answer.
const maxUnwatched = 8

// unwatched returns the mount points of the first few file systems that could fail without a health code. ignored is as
// for judge.
func unwatched(e evidence, ignored []string) (points []string) {
	for _, fs := range e.fileSystems {
		if fs.isUnwatched() && !fs.matches(ignored) && len(points) < maxUnwatched {
			points = append(points, awa.CleanText(words.Clip(fs.points[0])))
		}
	}
	return points
}

// isUnwatched reports whether the evidence would not show a failure of the file system.
func (fs fileSystem) isUnwatched() bool {
	switch {
	case fs.hasData: // the agent's writes show it
		return false
	case fs.isRemote, fs.isDenied, fs.lacksRecords:
		return true
	case fs.kind == "xfs":
		return fs.touch == ""
	case fs.kind == "btrfs": // see failure
		return fs.mayHaveReadOnlyMount && fs.mayHaveWritableMount
	}
	return fs.kind == "zfs" || fs.kind == "f2fs"
}

// remoteKinds are the network and FUSE file systems. FUSE also has kinds such as fuse.sshfs.
var remoteKinds = []string{"9p", "ceph", "cifs", "fuse", "fuseblk", "lustre", "nfs", "nfs4", "smb3", "virtiofs"}

// remoteOf returns the network and FUSE mounts of a table. They get no evidence, because asking them can hang.
func remoteOf(table []mount, dataDir string) (all []fileSystem) {
	table = withoutHidden(table)
	dataPoint := mountOf(dataDir, table).point
	for _, m := range table {
		kind, _, _ := strings.Cut(m.kind, ".")
		hasNoFiles := m.kind == "fuse.lxcfs" // a container's view of /proc
		if slices.Contains(remoteKinds, kind) && !hasNoFiles && !isGuest(m.point) && m.point != dataPoint {
			all = append(all, fileSystem{device: m.device, kind: m.kind, points: []string{m.point}, isRemote: true})
		}
	}
	return all
}
