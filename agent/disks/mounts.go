package disks

import (
	"path/filepath"
	"slices"
	"strings"
)

// mount is a line of the kernel's mount table.
type mount struct {
	id, parent  int
	device      string // "major:minor", the same for all mounts of a file system
	point, kind string
	isReadOnly  bool
	options     []string // of the file system
	// isCopy is set for a sandbox's copy of a mount. Its isReadOnly says nothing about the original: the sandbox can set
	// it, and a remount of the original doesn't change it.
	isCopy bool
}

// localKinds are the only file systems that are judged. Others can hang with their server, or are always full.
var localKinds = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "tmpfs"}

// guestDirs have removable media and the volumes of containers, which can vanish without harm to the server.
var guestDirs = []string{"/media", "/run", "/var/lib/containers", "/var/lib/docker", "/var/lib/kubelet"}

// fileSystemsOf returns the local file systems of a mount table, with what the table says about them. dataDir is an
// absolute path without symbolic links.
func fileSystemsOf(table []mount, dataDir string) (all []fileSystem) {
	onDemand := map[string]bool{} // asking these would keep the automounter from unmounting them
	for _, m := range table {
		if m.kind == "autofs" {
			onDemand[m.point] = true
		}
	}
	table = withoutHidden(table)
	visible := map[string]*mount{} // by mount point; only the root can have several
	for i, m := range table {
		visible[m.point] = &table[i]
	}
	dataPoint := mountOf(dataDir, table).point
	index := map[string]int{}
	for i := range table {
		m := &table[i]
		hasData := m == visible[dataPoint]
		if !slices.Contains(localKinds, m.kind) || (isGuest(m.point) && !hasData) {
			continue
		}
		if _, isKnown := index[m.device]; !isKnown {
			index[m.device] = len(all)
			all = append(all, fileSystem{device: m.device, kind: m.kind, options: m.options})
		}
		fs := &all[index[m.device]]
		fs.points = append(fs.points, m.point)
		fs.hasData = fs.hasData || hasData
		fs.mayHaveReadOnlyMount = fs.mayHaveReadOnlyMount || m.isCopy || m.isReadOnly
		fs.mayHaveWritableMount = fs.mayHaveWritableMount || m.isCopy || !m.isReadOnly

		// Neither the options nor the free space of an XFS show that it was shut down, so each one is asked.
		isNeeded := (m.kind == "xfs" && fs.touch == "") || (isSystemVolume(m.point) && !isSystemVolume(fs.touch))
		if isNeeded && visible[m.point] == m && !onDemand[m.point] && hasLocalPath(m.point, visible) {
			fs.touch = m.point
		}
	}
	return all
}

// withoutHidden returns the mounts that a path leads to. A disk that was pulled without umount stays in the table, below
// the next one. The table's order doesn't tell which mount is on top, because mounts can be moved.
func withoutHidden(table []mount) []mount {
	type place struct {
		parent int
		point  string
	}
	isTaken := map[place]bool{}
	byID := map[int]mount{}
	for _, m := range table {
		isTaken[place{m.parent, m.point}] = m.point != "/" // a process keeps its root
		byID[m.id] = m
	}
	return slices.DeleteFunc(slices.Clone(table), func(m mount) bool {
		isHidden := isTaken[place{m.id, m.point}]
		for range table { // a table that changed while it was read can have a cycle
			for dir := m.point; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
				isHidden = isHidden || isTaken[place{m.parent, filepath.Dir(dir)}]
			}
			parent, hasParent := byID[m.parent]
			if !hasParent || parent.id == m.id {
				break
			}
			m = parent
		}
		return isHidden
	})
}

// mountOf returns the mount that has a directory, or the zero mount. dir is an absolute path without symbolic links.
func mountOf(dir string, table []mount) (found mount) {
	for _, m := range table {
		isAbove := m.point == "/" || strings.HasPrefix(dir+"/", m.point+"/")
		if isAbove && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found
}

func isGuest(point string) bool {
	return slices.ContainsFunc(guestDirs, func(dir string) bool { return strings.HasPrefix(point, dir+"/") })
}

// hasLocalPath reports whether the path to a mount point leads only through local file systems, apart from the root. A
// path through NFS or FUSE can hang.
func hasLocalPath(point string, visible map[string]*mount) bool {
	for ; point != filepath.Dir(point); point = filepath.Dir(point) {
		if m := visible[point]; m != nil && !slices.Contains(localKinds, m.kind) {
			return false
		}
	}
	return true
}
