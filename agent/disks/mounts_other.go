//go:build !linux

package disks

import "io/fs"

func readMountTable(fs.FS) ([]byte, error) { return nil, nil }

func parseMounts([]byte) ([]mount, error) { return nil, nil }

func addRecords([]fileSystem, []mount, fs.FS) {}
