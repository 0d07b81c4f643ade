package doctor

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestPublishAddr(t *testing.T) {
	for name, test := range map[string]struct{ before, addr, after string }{
		"no file":          {"", "127.0.0.1:7", `{"agents": ["127.0.0.1:7"]}` + "\n"},
		"the default port": {"{}", "10.0.0.2:25483", `{"agents": ["10.0.0.2"]}` + "\n"},
		"a key file":       {`{"key_file": "/k"}`, "[::1]:7", `{"agents": ["[::1]:7"], "key_file": "/k"}`},
		"other agents":     {`{"agents": "web2"}`, "127.0.0.1:7", `{"agents": "web2"}`},
		"a broken file":    {`{"agents"`, "127.0.0.1:7", `{"agents"`},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "check.json")
			if test.before != "" {
				testaid.NoError(t, os.WriteFile(path, []byte(test.before), 0o600))
				testaid.NoError(t, os.Chmod(path, 0o644))
			}
			testaid.NoError(t, exec.Command("sh", "-c", "umask 077; "+publishAddr(path, test.addr)).Run())
			got, err := os.ReadFile(path)
			if err != nil || string(got) != test.after || !allCanRead(path) {
				t.Errorf("the file has %s (%v), want %s for all users", got, err, test.after)
			}
		})
	}
}

func TestPublishAddr_keepsALink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "check.json")
	testaid.NoError(t, os.WriteFile(filepath.Join(dir, "managed.json"), []byte(`{"key_file": "/k"}`), 0o600))
	testaid.NoError(t, os.Symlink("managed.json", link))
	testaid.NoError(t, exec.Command("sh", "-c", publishAddr(link, "127.0.0.1:7")).Run())
	if _, err := os.Readlink(link); err != nil || publishedAddr(link) != "127.0.0.1:7" {
		t.Errorf("the file names %q, and as a link: %v", publishedAddr(link), err)
	}
}
