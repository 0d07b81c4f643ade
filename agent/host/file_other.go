//go:build !linux

package host

// FileID returns a text that tells a file from its copies, or "" if it can't.
func FileID(path string) string { return inodeOf(path) }
