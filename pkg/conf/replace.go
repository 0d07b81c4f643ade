package conf

import (
	"errors"
	"os"
	"path/filepath"

	"are-we-alive/pkg/awa"
)

// Replace creates or replaces a file in one step, so that a reader gets either the old or the new text. The new file
// has mode 0600. Replace doesn't wait for the disk, so a power failure can empty the file.
func Replace(path string, text []byte) error {
	return replace(path, text, func(*os.File) error { return nil })
}

// ReplaceDurably is like Replace, but the file survives a power failure. setAccess sets the owner and the mode of the
// new file before it gets its name.
func ReplaceDurably(path string, text []byte, setAccess func(*os.File) error) error {
	err := replace(path, text, func(f *os.File) error { return errors.Join(setAccess(f), f.Sync()) })
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// replace writes a temporary file, calls finish with it, and renames it to path.
func replace(path string, text []byte, finish func(*os.File) error) error {
	temp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new-*")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	_, err = temp.Write(text)
	if err := errors.Join(err, finish(temp), temp.Close()); err != nil {
		return err
	}
	return os.Rename(temp.Name(), path)
}

// SyncDir syncs a directory, so that the names of its files survive a power failure.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return awa.SyncFolder(dir)
}
