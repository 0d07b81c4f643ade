//go:build !linux

package disks

func readMounts() ([]mount, error) { return nil, nil }

func addExt4Errors(*fileSystem) {}
