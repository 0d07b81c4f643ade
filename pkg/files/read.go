// Package files reads files within limits, and writes them in one step. It imports no other package of this module.
package files

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Error reports that a file is not a regular file or is too large.
type Error struct {
	Path string
	// Kind is the file type with an article, such as "a pipe". It is "" for a regular file that is too large.
	Kind string
	// Most is the size limit in bytes.
	Most int64
}

// Error implements error.
func (e *Error) Error() string {
	switch e.Kind {
	case "":
		return fmt.Sprintf("%s is larger than %s", e.Path, sizeText(e.Most))
	case kindFolder:
		return e.Path + " is a directory: name a file in it"
	case kindPipe:
		return e.Path + " is a pipe: write what comes out of it to a file, and name that file"
	}
	return fmt.Sprintf("%s is %s: name a regular file", e.Path, e.Kind)
}

const (
	kindFolder = "a directory"
	kindPipe   = "a pipe"
	kindSocket = "a socket"
	kindDevice = "a device"
)

func sizeText(n int64) string {
	units := []string{"bytes", "KiB", "MiB", "GiB"}
	for n > 0 && n%1024 == 0 && len(units) > 1 {
		n /= 1024
		units = units[1:]
	}
	return fmt.Sprintf("%d %s", n, units[0])
}

// Open opens a regular file, or a link to one, for reading. It returns a *Error without blocking if the
// file is larger than most bytes or of another type: opening a pipe would wait for a writer, and a device has no
// end. The file may still grow while it is read.
func Open(path string, most int64) (*os.File, fs.FileInfo, error) {
	if info, err := os.Stat(path); err == nil { // first, because opening some devices has side effects
		if err := checkInfo(path, info, most); err != nil {
			return nil, nil, err
		}
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat() // again, because the path may have changed
	if err == nil {
		err = checkInfo(path, info, most)
	}
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, info, nil
}

// checkInfo returns a *Error unless info describes a regular file no larger than most bytes.
func checkInfo(path string, info fs.FileInfo, most int64) error {
	mode := info.Mode()
	if mode.IsRegular() && info.Size() <= most {
		return nil
	}
	var kind string
	switch {
	case mode.IsRegular():
		kind = "" // too large
	case mode.IsDir():
		kind = kindFolder
	case mode&fs.ModeNamedPipe != 0:
		kind = kindPipe
	case mode&fs.ModeSocket != 0:
		kind = kindSocket
	default:
		kind = kindDevice
	}
	return &Error{Path: path, Kind: kind, Most: most}
}

// Read reads a file with the limits of Open, even if the file grows during the read. If check is not nil,
// it can reject the file before it is read.
func Read(path string, most int64, check func(fs.FileInfo) error) ([]byte, error) {
	f, info, err := Open(path, most)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if check != nil {
		if err := check(info); err != nil {
			return nil, err
		}
	}
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(b)) > most {
		return nil, &Error{Path: path, Most: most}
	}
	return b, err
}
