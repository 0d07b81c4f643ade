package store

import (
	"errors"
	"os"
	"syscall"
)

// keepSize is FALLOC_FL_KEEP_SIZE. The file's size is left to bbolt.
const keepSize = 1

// allocate reserves the disk blocks of a file up to an offset, without writing to them. It does nothing on a file system
// that can't do that.
func allocate(path string, until int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	err = syscall.Fallocate(int(f.Fd()), keepSize, 0, until)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
