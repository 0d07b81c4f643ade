//go:build !linux

package disks

import "io/fs"

func readMounts() ([]mount, error) { return nil, nil }

func addRecords([]fileSystem, []mount, fs.FS) {}
