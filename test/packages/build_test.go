//go:build system

package packages

import (
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// debs and rpms are the packages' file name suffixes, amd64 first.
var (
	debs  = architectures("_amd64.deb", "_arm64.deb", "_armhf.deb")
	rpms  = architectures(".x86_64.rpm", ".aarch64.rpm")
	kinds = slices.Concat(debs, rpms)
)

// architectures omits the others except for a release: each compiles everything again.
func architectures(amd64 string, others ...string) []string {
	if testaid.Release() {
		return append([]string{amd64}, others...)
	}
	return []string{amd64}
}

func TestRelease_reproducible(t *testing.T) {
	testaid.ReleaseOnly(t)
	lists := []string{"awa-agent-*.cdx.json", "check_awa-*.cdx.json", "SHA256SUMS"}
	for _, kind := range slices.Concat(lists, kinds, tarballs()) {
		one, another := file(t, theStage.first, kind), file(t, theStage.again, kind)
		a, err := os.ReadFile(one)
		testaid.NoError(t, err)
		b, err := os.ReadFile(another)
		testaid.NoError(t, err)
		if filepath.Base(one) != filepath.Base(another) || !bytes.Equal(a, b) {
			t.Errorf("%s and %s are not the same", one, another)
		}
	}
}

// TestRelease_files checks that the checksums cover all files, and that the SBOMs list the
// libraries that go version finds in the packaged programs.
func TestRelease_files(t *testing.T) {
	testaid.ReleaseOnly(t)
	dist := theStage.first
	must(t, "sh", "-c", `cd "$0" && sha256sum --check --strict --quiet SHA256SUMS`, dist)
	files, err := os.ReadDir(dist)
	testaid.NoError(t, err)
	sums, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
	if err != nil || bytes.Count(sums, []byte("\n")) != len(files)-1 || len(files) != len(kinds)+len(tarballs())+3 {
		t.Errorf("%d files, and the sums are\n%s(%v)", len(files), sums, err)
	}
	dir := unpack(t, file(t, dist, debs[0]))
	for _, program := range []string{"awa-agent", "check_awa"} {
		var sbom struct {
			BomFormat  string
			Components []struct{ Name, Version string }
		}
		b, err := os.ReadFile(file(t, dist, program+"-*.cdx.json"))
		if err == nil {
			err = json.Unmarshal(b, &sbom)
		}
		testaid.NoError(t, err)
		listed := map[string]string{}
		for _, c := range sbom.Components {
			listed[c.Name] = c.Version
		}
		info, err := buildinfo.ReadFile(filepath.Join(dir, "usr", "bin", program))
		testaid.NoError(t, err)
		if sbom.BomFormat != "CycloneDX" || len(info.Deps) == 0 || len(listed) != len(info.Deps)+1 || listed["std"] == "" {
			t.Errorf("%s has %d libraries, its SBOM (%s) %v", program, len(info.Deps), sbom.BomFormat, listed)
		}
		for _, dep := range info.Deps {
			if listed[dep.Path] != dep.Version {
				t.Errorf("the SBOM of %s has %s %q, want %s", program, dep.Path, listed[dep.Path], dep.Version)
			}
		}
	}
}

// In both package formats, a development build sorts between the previous release and the next one.
func TestBuild_version(t *testing.T) {
	version := strings.TrimSpace(must(t, "dpkg-deb", "-f", file(t, theStage.first, debs[0]), "Version"))
	rpm := strings.TrimSpace(must(t, "rpm", "-qp", "--qf", "%{VERSION}-%{RELEASE}", file(t, theStage.first, rpms[0])))
	if version != rpm {
		t.Errorf("the .deb is %s, the .rpm %s", version, rpm)
	}
	release, _, found := strings.Cut(strings.TrimSuffix(version, "-1"), "~git")
	if !found {
		t.Logf("%s is a release", version)
	}
	for _, order := range [][2]string{
		{"0.1.0-1", version}, {version, newVersion + "-1"},
		{release + "~git20200101000000.fffffff-1", release + "~git20200101000001.0000000-1"}, {release +
			"~git20200101000000.fffffff-1", release + "-1"},
	} {
		must(t, "dpkg", "--compare-versions", order[0], "lt", order[1])
		if got := must(t, "rpm", "--eval",
			`%{lua: print(rpm.vercmp("`+order[0]+`", "`+order[1]+`"))}`); strings.TrimSpace(got) != "-1" {
			t.Errorf("rpm compares %s with %s as %s, want -1", order[0], order[1], got)
		}
	}
}

// The programs of a development build print the commit that their package is named after.
func TestBuild_programVersion(t *testing.T) {
	deb := file(t, theStage.first, debs[0])
	version := strings.TrimSuffix(must(t, "dpkg-deb", "-f", deb, "Version"), "-1\n")
	want, build, isUntagged := strings.Cut(version, "~git")
	if isUntagged {
		_, commit, _ := strings.Cut(build, ".")
		want += "+" + commit
	}
	if got := must(t, filepath.Join(unpack(t, deb), "usr", "bin", "awa-agent"), "-V"); got != "awa-agent "+want+"\n" {
		t.Errorf("the program of package %s prints %q", version, got)
	}
}

// unpack unpacks a package into a directory.
func unpack(t *testing.T, path string) string {
	t.Helper()
	dir := t.TempDir()
	if strings.HasSuffix(path, ".deb") {
		must(t, "dpkg-deb", "-x", path, dir)
	} else {
		must(t, "sh", "-c", `rpm2archive - <"$0" | tar -xzC "$1"`, path, dir)
	}
	return dir
}

func TestBuild_architectures(t *testing.T) {
	machines := map[string]elf.Machine{"amd64": elf.EM_X86_64, "x86_64": elf.EM_X86_64, "arm64": elf.EM_AARCH64,
		"aarch64": elf.EM_AARCH64, "armhf": elf.EM_ARM}
	name := regexp.MustCompile(`[._](amd64|arm64|armhf|x86_64|aarch64)\.`)
	for _, kind := range kinds {
		arch := name.FindStringSubmatch(kind)[1]
		t.Run(kind, func(t *testing.T) {
			dir := unpack(t, file(t, theStage.first, kind))
			for _, program := range []string{"usr/bin/awa-agent", "usr/bin/check_awa"} { // the second is a link
				f, err := elf.Open(filepath.Join(dir, program))
				testaid.NoError(t, err)
				defer f.Close()
				if f.Machine != machines[arch] || f.Type != elf.ET_EXEC || f.Section(".interp") != nil {
					t.Errorf("%s: %v, %v, .interp %v; want a static program for %s", program, f.Machine, f.Type,
						f.Section(".interp"), arch)
				}
			}
			runPair(t, dir, machines[arch])
		})
	}
}

// emulatorFor returns the command prefix that runs a program of the given architecture, using QEMU if
// necessary.
func emulatorFor(t *testing.T, machine elf.Machine) []string {
	t.Helper()
	name, ok := map[elf.Machine]string{elf.EM_AARCH64: "qemu-aarch64-static", elf.EM_ARM: "qemu-arm-static"}[machine]
	if !ok {
		return nil
	}
	qemu, err := exec.LookPath(name)
	if err != nil {
		testaid.Skip(t, "a program for ARM does not run here without qemu-user-static")
	}
	return []string{qemu}
}

// childCommand returns a command that dies with the test process.
func childCommand(t *testing.T, line ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// runPair starts a cluster with a package's agent and queries it with the package's check_awa.
func runPair(t *testing.T, dir string, machine elf.Machine) {
	t.Helper()
	var log testaid.Log
	agent := childCommand(t, append(emulatorFor(t, machine), filepath.Join(dir, "usr/bin/awa-agent"),
		"run", "--first", "--my-name", "n1", "--my-host", "127.0.0.1", "--listen", "127.0.0.1:0", "--data-dir", t.TempDir())...)
	agent.Stderr = &log
	testaid.NoError(t, agent.Start())
	listening := regexp.MustCompile(`msg=listening addr=([0-9.:]+)`)
	testaid.Await(t, bootMost, func() error {
		found := listening.FindStringSubmatch(log.String())
		if found == nil {
			return errors.New("the agent does not listen: " + log.String())
		}
		out, err := childCommand(t, append(emulatorFor(t, machine), filepath.Join(dir, "usr/bin/check_awa"),
			"-H", found[1])...).Output()
		if err != nil || !strings.HasPrefix(string(out), "AWA OK - 1 node online") {
			return fmt.Errorf("check_awa (%w) says %s", err, out)
		}
		return nil
	})
	agent.Process.Signal(syscall.SIGTERM)
	if err := agent.Wait(); err != nil {
		t.Errorf("the agent ends with %v: %s", err, log.String())
	}
}

func TestBuild_scripts(t *testing.T) {
	scripts, err := filepath.Glob("../../packaging/scripts/*/*")
	if err != nil || len(scripts) != 8 {
		t.Fatalf("there are %d scripts (%v), want 8", len(scripts), err)
	}
	handlers, err := filepath.Glob("../../packaging/handlers/*")
	if err != nil || len(handlers) != 6 {
		t.Fatalf("there are %d handlers (%v)", len(handlers), err)
	}
	must(t, "shellcheck", append(append(scripts, handlers...), "../../packaging/build.sh", "../../packaging/release.sh",
		"../../packaging/go-tool.sh", "../../packaging/need-go.sh", "../../packaging/check-tag.sh",
		"../../test/install-debian.sh", "../../test/install-npm.sh", "../../test/install-ansible.sh")...)
}

func TestBuild_lintian(t *testing.T) {
	t.Parallel()
	for _, kind := range debs {
		out, err := command("", "lintian", "--allow-root", "--fail-on", "error,warning", "--tag-display-limit", "0",
			file(t, theStage.first, kind))
		if err != nil || strings.TrimSpace(out) != "" {
			t.Errorf("lintian: %v, want no complaints\n%s", err, out)
		}
	}
}

func TestBuild_rpmlint(t *testing.T) {
	// nfpm's archives contain absolute paths, which rpmlint's cpio would unpack onto this machine.
	bin := t.TempDir()
	cpio := "#!/bin/sh\nexec " + testaid.Tool(t, "cpio") + " --no-absolute-filenames \"$@\"\n"
	testaid.NoError(t, testaid.WriteProgram(filepath.Join(bin, "cpio"), []byte(cpio), 0o755))
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for _, kind := range rpms {
		out, err := command("", "rpmlint", "-c", "../../packaging/rpmlint/are-we-alive.toml", file(t, theStage.first, kind))
		if err != nil || !strings.Contains(out, " 0 errors, 0 warnings,") || !strings.Contains(out, "1 packages") {
			t.Errorf("rpmlint: %v, want one package without errors or warnings\n%s", err, out)
		}
	}
}

// mostExposure is on the scale of systemd-analyze, from 0 to 10, where 10 is worst. Most of it is the price of letting
// local checks see the real server.
const mostExposure = 3.9

func TestBuild_unit(t *testing.T) {
	root := unpack(t, file(t, theStage.first, debs[0]))
	unit := filepath.Join(root, "lib/systemd/system/awa-agent.service")
	out := must(t, "systemd-analyze", "security", "--offline=yes", "--no-pager", unit)
	found := regexp.MustCompile(`Overall exposure level for awa-agent.service: ([0-9.]+)`).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("systemd-analyze security printed\n%s\nwant an overall exposure level", out)
	}
	if exposure, err := strconv.ParseFloat(found[1], 64); err != nil || exposure > mostExposure {
		t.Errorf("the exposure is %s, want at most %v:\n%s", found[1], mostExposure, out)
	}
	t.Logf("the exposure is %s", found[1])
}
