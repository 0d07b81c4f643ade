package main

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The address of a name is kept in the user's cache directory; a file that can't be used
// is as none.
func TestMemory(t *testing.T) {
	folder := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", folder)
	path := filepath.Join(folder, cacheFile)
	asked := []string{"10.0.0.1:25483", "web1:25483", "[fe80::1]:1", "localhost:25483"}

	m := loadAddressCache(asked[:1])
	if len(m.hosts) != 0 || m.path != "" {
		t.Errorf("without names it reads a file: %+v", m)
	}
	for name, content := range map[string]string{
		"none": "", "not JSON": "{", "of another kind": `["web1"]`, "no address": `{"web1":"x"}`,
	} {
		if content != "" {
			testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			testaid.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		}
		m = loadAddressCache(asked)
		if len(m.hosts) != 1 || m.names.Answered("web1") != "" {
			t.Errorf("%s: %+v", name, m)
		}
		m.names.Remember("web1", "10.0.0.7")
		m.save()
		if got := loadAddressCache(asked).names.Answered("web1"); got != "10.0.0.7" {
			t.Errorf("%s: the address is %q", name, got)
		}
		os.RemoveAll(filepath.Dir(path))
	}

	m = loadAddressCache(asked)
	if err := os.WriteFile(filepath.Join(folder, "are-we-alive"), nil, 0o600); err != nil { // no folder
		t.Fatal(err)
	}
	m.names.Remember("web1", "10.0.0.7")
	m.save()
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "")
	m = loadAddressCache(asked)
	m.names.Remember("web1", "10.0.0.7")
	m.save()
}
