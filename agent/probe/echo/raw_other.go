//go:build !linux

package echo

// Other systems keep their default options. The loop ignores packets that are not echo replies.

func tuneRawReader(int, protocol) {}
func tuneRawWriter(int, protocol) {}
