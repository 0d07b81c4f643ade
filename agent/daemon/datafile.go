package daemon

import (
	"encoding/json"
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
	return files.Write(filepath.Join(dataDir, name), files.OnlyWriter, func(f *os.File) error {
		return json.NewEncoder(f).Encode(value)
	})
}
