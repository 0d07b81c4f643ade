package daemon

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	"are-we-alive/pkg/files"
)

// maxDataFile limits what readDataFile reads, in bytes.
const maxDataFile = 64 << 10

// readDataFile decodes a small JSON file of the data directory, and reports whether it could.
func readDataFile(dataDir, name string, into any) bool {
	path := filepath.Join(dataDir, name)
	// Root reads this file, but the agent's user can replace it, for example with a link to a device.
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	return json.NewDecoder(io.LimitReader(file, maxDataFile)).Decode(into) == nil
}

// saveDataFile replaces a JSON file of the data directory atomically.
func saveDataFile(dataDir, name string, value any) error {
	path := filepath.Join(dataDir, name)
	file, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(json.NewEncoder(file).Encode(value), file.Sync(), file.Close()); err != nil {
		return err
	}
	dir, err := os.Open(dataDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return errors.Join(os.Rename(file.Name(), path), files.SyncFolder(dir))
}
