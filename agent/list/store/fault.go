package store

import (
	"io/fs"
	"runtime/debug"
	"syscall"

	bolt "go.etcd.io/bbolt"
)

// catchFault runs f, and returns an error if a page of the file can't be read. bbolt maps the file into memory, so a file
// system that has shut down would end the agent with SIGBUS.
func catchFault(tx *bolt.Tx, f func(*bolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch cause := recover(); cause.(type) {
		case nil:
		case interface{ Addr() uintptr }:
			err = &fs.PathError{Op: "read", Path: tx.DB().Path(), Err: syscall.EIO}
		default:
			panic(cause)
		}
	}()
	return f(tx)
}
