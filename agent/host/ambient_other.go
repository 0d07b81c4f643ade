//go:build !linux

package host

import "syscall"

// Ambient is a set of ambient capabilities, which only Linux has.
type Ambient []uintptr

// ClearAmbient does nothing on this system.
func ClearAmbient() (Ambient, error) { return nil, nil }

// Exec is syscall.Exec.
func (Ambient) Exec(path string, args, env []string) error { return syscall.Exec(path, args, env) }

// PassNetRaw does nothing on this system.
func PassNetRaw(*syscall.SysProcAttr) {}
