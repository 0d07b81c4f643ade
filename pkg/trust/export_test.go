package trust

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestExport(t *testing.T) {
	k, other := NewKey(), NewKey()
	dir := filepath.Join(t.TempDir(), "a", "b")
	testaid.NoError(t, Export(dir, []Key{k, other}, awa.RoleCheck))
	before := map[string][]byte{}
	for name, mode := range map[string]os.FileMode{KeyFile: 0o600, CertFile: 0o644, CAFile: 0o644} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || info.Mode().Perm() != mode {
			t.Errorf("Stat(%s) = %v, %v; want mode %v", name, info.Mode(), err, mode)
		}
		before[name] = must[[]byte](t)(os.ReadFile(filepath.Join(dir, name)))
	}
	if n := bytes.Count(before[CAFile], []byte("BEGIN CERTIFICATE")); n != 2 {
		t.Errorf("%d CAs for 2 keys", n)
	}
	t.Run("never overwrites", func(t *testing.T) {
		for gone := range before {
			testaid.NoError(t, os.Remove(filepath.Join(dir, gone)))
			err := Export(dir, []Key{other}, awa.RoleMember)
			if !errors.Is(err, awa.ErrBadInput) || !strings.Contains(err.Error(), "is never overwritten") {
				t.Errorf("without %s: %v", gone, err)
			}
			if _, err := os.Stat(filepath.Join(dir, gone)); err == nil {
				t.Errorf("%s was written", gone)
			}
			testaid.NoError(t, os.WriteFile(filepath.Join(dir, gone), before[gone], 0o600))
			for name, text := range before {
				if now, _ := os.ReadFile(filepath.Join(dir, name)); !bytes.Equal(now, text) {
					t.Errorf("%s changed", name)
				}
			}
		}
	})
}

// runTool runs a command in dir, and returns its combined output.
func runTool(t *testing.T, dir, stdin string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Dir, c.Stdin = dir, strings.NewReader(stdin)
	out, err := c.CombinedOutput()
	return string(out), err
}

// exportToTemp calls Export with a temporary directory, and returns the directory.
func exportToTemp(t *testing.T, role awa.Role, keys ...Key) string {
	t.Helper()
	dir := t.TempDir()
	testaid.NoError(t, Export(dir, keys, role))
	return dir
}

func TestExport_tools(t *testing.T) {
	openssl, curl := testaid.Tool(t, "openssl"), testaid.Tool(t, "curl")
	k := NewKey()
	addr, failures := startHTTP(t, newAgent(t, uidA, "n1", k))
	_, port, _ := net.SplitHostPort(addr)
	sClient := []string{openssl, "s_client", "-connect", addr, "-servername", AnyAgent, "-verify_hostname", AnyAgent,
		"-verify_return_error", "-CAfile", "ca.pem", "-no-CApath", "-quiet"}
	request := "GET / HTTP/1.0\r\n\r\n"
	for name, dir := range map[string]string{
		"check":                  exportToTemp(t, awa.RoleCheck, k),
		"check with a check key": exportToTemp(t, awa.RoleCheck, k.Check()),
		"member":                 exportToTemp(t, awa.RoleMember, k),
		"two keys":               exportToTemp(t, awa.RoleCheck, k, NewKey()),
	} {
		for _, args := range [][]string{
			{curl, "-sS", "--cacert", CAFile, "--cert", CertFile, "--key", KeyFile, "--connect-to", "::127.0.0.1:" + port,
				"https://" + AnyAgent + "/"},
			append(sClient, "-cert", CertFile, "-key", KeyFile, "-ign_eof"),
		} {
			if out, err := runTool(t, dir, request, args...); err != nil || !strings.HasSuffix(out, "hello") {
				t.Errorf("%s with %s: %v: %s", name, args[0], err, out)
			}
		}
	}
	failures.checkEmpty(t)
	t.Run("refused", func(t *testing.T) {
		ours, theirs := exportToTemp(t, awa.RoleCheck, k), exportToTemp(t, awa.RoleCheck, NewKey())
		for name, c := range map[string]struct {
			dir, extra string
			want       awa.Code
		}{
			"no certificate":            {ours, "", ErrNoCertificate},
			"TLS 1.2":                   {ours, "-tls1_2 -cert cert.pem -key key.pem", "?"},
			"does not trust this agent": {theirs, "-cert cert.pem -key key.pem", ErrRefused},
		} {
			out, _ := runTool(t, c.dir, request, append(append(sClient, strings.Fields(c.extra)...), "-ign_eof")...)
			if strings.Contains(out, "hello") {
				t.Errorf("%s: is answered", name)
			}
			if err := failures.next(t); codeOf(err) != c.want {
				t.Errorf("%s: the server reported %v, want %v", name, err, c.want)
			}
		}
	})
}

func TestExport_ignoresUmask(t *testing.T) {
	for _, umask := range []int{0o022, 0o077} {
		existing := t.TempDir()
		testaid.NoError(t, os.Chmod(existing, 0o700))
		dir := filepath.Join(existing, "new")
		before := syscall.Umask(umask)
		err := errors.Join(Export(dir, []Key{NewKey()}, awa.RoleCheck), Export(existing, []Key{NewKey()}, awa.RoleCheck))
		syscall.Umask(before)
		testaid.NoError(t, err)
		for name, want := range map[string]os.FileMode{KeyFile: 0o600, CertFile: 0o644, CAFile: 0o644, ".": 0o755, "..": 0o700} {
			if got := must[os.FileInfo](t)(os.Stat(filepath.Join(dir, name))).Mode().Perm(); got != want {
				t.Errorf("with umask %03o, %s has the mode %o, want %o", umask, name, got, want)
			}
		}
	}
}
