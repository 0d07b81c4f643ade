package main

import (
	"os"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/testaid"
)

// Addresses are saved in the user's cache directory. An unusable cache file is ignored.
func TestMemory(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", dir)
	path := filepath.Join(dir, cacheFile)
	asked := []string{"10.0.0.1:25483", "web1:25483", "[fe80::1]:1", "localhost:25483"}

	cache := loadAddressCache(asked[:1])
	if len(cache.hosts) != 0 || cache.path != "" {
		t.Errorf("without names it reads a file: %+v", cache)
	}
	for name, content := range map[string]string{
		"none": "", "not JSON": "{", "of another kind": `["web1"]`, "no address": `{"web1":"x"}`,
	} {
		if content != "" {
			testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			testaid.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		}
		cache = loadAddressCache(asked)
		if len(cache.hosts) != 1 || cache.names.Answered("web1") != "" {
			t.Errorf("%s: loadAddressCache = %+v, want one host and no address for web1", name, cache)
		}
		cache.names.Remember("web1", "10.0.0.7")
		cache.save()
		if got := loadAddressCache(asked).names.Answered("web1"); got != "10.0.0.7" {
			t.Errorf("%s: the address is %q", name, got)
		}
		os.RemoveAll(filepath.Dir(path))
	}

	cache = loadAddressCache(asked)
	if err := os.WriteFile(filepath.Join(dir, "are-we-alive"), nil, 0o600); err != nil { // blocks the directory
		t.Fatal(err)
	}
	cache.names.Remember("web1", "10.0.0.7")
	cache.save()
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv("HOME", "")
	cache = loadAddressCache(asked)
	cache.names.Remember("web1", "10.0.0.7")
	cache.save()
}
