package channels

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestPublishAddr_keepsALink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "check.json")
	target := filepath.Join(dir, "managed.json")
	testaid.NoError(t, os.Symlink("managed.json", link))
	if err := publishAddr(link, "127.0.0.1:7"); err == nil || !strings.Contains(err.Error(), link) {
		t.Errorf("with a link to nothing: got %v, want an error that names it", err)
	}
	testaid.NoError(t, os.WriteFile(target, []byte("{}"), 0o600))
	testaid.NoError(t, publishAddr(link, "127.0.0.1:7"))
	if _, err := os.Readlink(link); err != nil {
		t.Errorf("the link is gone: %v", err)
	}
	if text, err := os.ReadFile(target); !strings.Contains(string(text), `["127.0.0.1:7"]`) {
		t.Errorf("its target has %s (%v), want the address", text, err)
	}
}

func TestPublishAddr_createsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "check.json")
	testaid.NoError(t, publishAddr(path, "127.0.0.1:7"))
	if got, err := accessOf(path); err != nil || got.mode != 0o644 {
		t.Errorf("the mode is %v (%v), want 644", got.mode, err)
	}
}
