package disks

import (
	"bytes"
	"io/fs"
	"os"
	"slices"
)

// mountList lists the file systems. A server with containers has thousands of mounts, so it parses their table only when
// that has changed. It must read the table each time, because the kernel doesn't announce that a file system has failed.
type mountList struct {
	root    fs.FS  // has proc and sys
	dataDir string // a result of resolve

	text          []byte
	table         []mount
	local, remote []fileSystem
}

func newMountList(dataDir string) *mountList {
	return &mountList{root: os.DirFS("/"), dataDir: resolve(dataDir)}
}

// fileSystems returns the file systems without their answers. It touches none of them.
func (l *mountList) fileSystems() ([]fileSystem, error) {
	text, err := readMountTable(l.root)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(text, l.text) {
		table, err := parseMounts(text)
		if err != nil {
			return nil, err
		}
		l.text = text
		l.table = table
		l.local = fileSystemsOf(table, l.dataDir)
		l.remote = remoteOf(table, l.dataDir)
	}
	all := slices.Concat(l.local, l.remote)
	addRecords(all[:len(l.local)], l.table, l.root)
	return all, nil
}
