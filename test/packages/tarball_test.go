//go:build system

package packages

import (
	"debug/buildinfo"
	"debug/elf"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// tarballs returns the tarballs' file name suffixes. Only a release has all, because each system compiles everything
// again.
func tarballs() []string {
	if !testaid.Release() {
		return []string{"-linux-amd64.tar.gz"}
	}
	var all []string
	for _, system := range []string{"linux", "darwin", "freebsd"} {
		all = append(all, "-"+system+"-amd64.tar.gz", "-"+system+"-arm64.tar.gz")
	}
	return all
}

func TestBuild_tarballs(t *testing.T) {
	for _, suffix := range tarballs() {
		t.Run(suffix, func(t *testing.T) {
			path := file(t, theStage.first, suffix)
			name := strings.TrimSuffix(filepath.Base(path), ".tar.gz")
			var listed []string
			for line := range strings.Lines(must(t, "tar", "-tvzf", path)) {
				fields := strings.Fields(line) // mode, owner, size, date, time, name
				listed = append(listed, fields[0]+" "+fields[1]+" "+strings.TrimPrefix(fields[5], name))
			}
			want := []string{"drwxr-xr-x 0/0 /", "-rw-r--r-- 0/0 /LICENSE", "-rwxr-xr-x 0/0 /awa-agent",
				"-rwxr-xr-x 0/0 /check_awa", "-rw-r--r-- 0/0 /third-party-licenses"}
			if !slices.Equal(listed, want) {
				t.Fatalf("it has %q, want %q", listed, want)
			}

			root := t.TempDir()
			bin := filepath.Join(root, "usr/bin")
			testaid.NoError(t, os.MkdirAll(bin, 0o755))
			must(t, "tar", "-xzf", path, "-C", bin, "--strip-components=1")
			system, arch, _ := strings.Cut(strings.TrimSuffix(suffix[1:], ".tar.gz"), "-")
			wantBuiltFor(t, filepath.Join(bin, "awa-agent"), system, arch)
			wantBuiltFor(t, filepath.Join(bin, "check_awa"), system, arch)
			if system == "linux" {
				runPair(t, root, map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch])
			}
		})
	}
}

// wantBuiltFor fails the test unless a program was compiled for a system, without C libraries.
func wantBuiltFor(t *testing.T, program, system, arch string) {
	t.Helper()
	info, err := buildinfo.ReadFile(program)
	testaid.NoError(t, err)
	for key, value := range map[string]string{"GOOS": system, "GOARCH": arch, "CGO_ENABLED": "0"} {
		if !slices.Contains(info.Settings, debug.BuildSetting{Key: key, Value: value}) {
			t.Errorf("%s was built with %v, want %s=%s", program, info.Settings, key, value)
		}
	}
}
