//go:build !linux

package echo

// Other systems keep their default options. Packets that are not echo replies are ignored.

func tuneRawReader(int, protocol) {}
func tuneRawWriter(int, protocol) {}
