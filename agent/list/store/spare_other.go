//go:build !linux

package store

func allocate(string, int64) error { return nil }
