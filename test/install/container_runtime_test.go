//go:build system

package install

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// dockerHost is a server with a network namespace and a /srv of its own. It carries out the docker commands of
// the document with namespaces, and fails the test for any instruction or flag that it doesn't know.
type dockerHost struct {
	t          *testing.T
	name       string // its host name, and the name of its network namespace
	dir        string // has its /srv, and the programs for docker build
	dockerfile string

	image     image
	container *exec.Cmd // the last one that docker run -d started
	log       *testaid.Log
}

// image is the result of docker build.
type image struct {
	root, workDir string
	uid, gid      string
	env           []string
	entrypoint    []string
}

// do carries out one line of the document, and returns its output.
func (h *dockerHost) do(line string) string {
	h.t.Helper()
	words := strings.Fields(strings.ReplaceAll(line, " /srv/", " "+h.dir+"/srv/"))
	if words[0] != "docker" {
		return rig.Must(h.t, "sh", "-c", `umask 077; cd "$0" && `+strings.Join(words, " "), h.dir)
	}
	switch words[1] {
	case "build":
		h.build()
		return ""
	case "run":
		return h.run(words[2:])
	case "exec":
		output := h.exec(words[3:]...)
		rig.WantText(h.t, output, "exit 0$")
		return output
	}
	h.t.Fatalf("unknown command: %s", line)
	return ""
}

func (h *dockerHost) build() {
	h.t.Helper()
	h.image = image{root: h.t.TempDir(), env: []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}}
	rig.Must(h.t, "chmod", "755", h.image.root)
	for line := range strings.Lines(h.dockerfile) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		args := strings.Fields(rest)
		switch instruction {
		case "FROM":
			rig.WantText(h.t, rest, rig.Exactly("scratch"))
		case "COPY":
			for _, name := range args[:len(args)-1] {
				rig.Must(h.t, "install", "-d", h.image.root+args[len(args)-1])
				rig.Must(h.t, "cp", "-p", h.dir+"/"+name, h.image.root+args[len(args)-1])
			}
		case "ENV":
			h.image.env = append(h.image.env, args...)
		case "WORKDIR":
			h.image.workDir = rest
		case "USER":
			h.image.uid, h.image.gid, _ = strings.Cut(rest, ":")
		case "ENTRYPOINT":
			testaid.NoError(h.t, json.Unmarshal([]byte(rest), &h.image.entrypoint))
		default:
			h.t.Fatalf("unknown instruction: %s", line)
		}
	}
}

// run starts the image's entry point as process 1. Each step before it replaces the process.
func (h *dockerHost) run(args []string) string {
	h.t.Helper()
	root := h.image.root
	script := []string{
		"mount --make-rprivate /",
		"mount -t proc -o X-mount.mkdir proc " + root + "/proc",
		"echo " + h.name + " >/proc/sys/kernel/hostname", // with the server's network comes its name
	}
	bind := func(volume string) error {
		from, to, _ := strings.Cut(volume, ":")
		create := "mkdir -p " + root + to
		if info, err := os.Stat(from); err == nil && !info.IsDir() {
			create = "mkdir -p " + root + filepath.Dir(to) + "; touch " + root + to
		}
		script = append(script, create, "mount --bind "+from+" "+root+to)
		return nil
	}
	bind("/dev/null:/dev/null")
	flags := flag.NewFlagSet("docker run", flag.ContinueOnError)
	flags.Func("v", "", bind)
	detach := flags.Bool("d", false, "")
	network := flags.String("network", "none", "")
	flags.Bool("rm", false, "")
	flags.String("name", "", "")
	flags.String("restart", "", "")
	testaid.NoError(h.t, flags.Parse(args))

	enter := "unshare --net"
	if *network == "host" {
		enter = "nsenter --net=/run/netns/" + h.name + " unshare"
	}
	script = append(script, fmt.Sprintf(`exec %s --root=%s --wd=%s --setuid=%s --setgid=%s "$@"`,
		enter, root, h.image.workDir, h.image.uid, h.image.gid))
	cmd := exec.Command("sh", "-ec", "umask 022\n"+strings.Join(script, "\n"), "sh")
	cmd.Args = append(cmd.Args, h.image.entrypoint...)
	cmd.Args = append(cmd.Args, flags.Args()[1:]...) // after the image's name
	cmd.Env = h.image.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS}
	if !*detach {
		output := rig.OutputOf(h.t, cmd)
		rig.WantText(h.t, output, "exit 0$")
		return output
	}
	h.container = cmd
	h.log, _ = rig.StartServer(h.t, cmd)
	return rig.AwaitText(h.t, h.log.String, "msg=listening")
}

// exec runs a program in the container, and returns its output followed by "exit N".
func (h *dockerHost) exec(args ...string) string {
	h.t.Helper()
	cmd := exec.Command("nsenter", "--target", fmt.Sprint(h.container.Process.Pid), "--mount", "--pid", "--net", "--uts",
		"--root", "--wd", "--setuid", h.image.uid, "--setgid", h.image.gid)
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = h.image.env
	return rig.OutputOf(h.t, cmd)
}

// processes returns the ids of the container's processes, zombies included.
func (h *dockerHost) processes() string {
	all, _ := filepath.Glob(fmt.Sprintf("/proc/%d/root/proc/[0-9]*", h.container.Process.Pid))
	for i, path := range all {
		all[i] = filepath.Base(path)
	}
	return strings.Join(all, " ")
}
