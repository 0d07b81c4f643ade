//go:build system

package install

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// The ids of a pod. No file lists them.
const (
	podUser      = 54321
	podGroup     = 54322
	podFSGroup   = 54323
	foreignGroup = 54324
)

// volume is a Secret or a ConfigMap with one file, laid out as the kubelet does.
type volume struct {
	t       *testing.T
	source  string // the kubelet's directory
	path    string // of the file in the pod
	updates int
}

// mountVolume mounts an empty volume read-only at the directory of path.
func mountVolume(t *testing.T, path, dirMode string) *volume {
	t.Helper()
	v := &volume{t: t, source: t.TempDir(), path: path}
	dir, name := filepath.Split(path)
	must(t, "chmod", dirMode, v.source)
	must(t, "ln", "-s", "..data/"+name, v.source)
	must(t, "mkdir", dir)
	must(t, "mount", "--bind", "-o", "ro", v.source, dir)
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) }) // or the copy of /etc can't be removed
	return v
}

// update replaces the file atomically.
func (v *volume) update(text string, group int, mode os.FileMode) {
	v.t.Helper()
	old := fmt.Sprint("..", v.updates)
	v.updates++
	current := fmt.Sprint("..", v.updates)
	file := filepath.Join(v.source, current, filepath.Base(v.path))
	write(v.t, file, text)
	testaid.NoError(v.t, os.Chmod(filepath.Dir(file), 0o755))
	testaid.NoError(v.t, os.Chown(file, 0, group))
	testaid.NoError(v.t, os.Chmod(file, mode))
	testaid.NoError(v.t, os.Symlink(current, v.source+"/..data_tmp"))
	testaid.NoError(v.t, os.Rename(v.source+"/..data_tmp", v.source+"/..data"))
	testaid.NoError(v.t, os.RemoveAll(filepath.Join(v.source, old)))
}

// inPod returns a command that runs a line as the pod's user.
func inPod(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-c", "exec /etc/bin/"+line)
	cmd.Dir = "/"
	cmd.Env = program.Environment("AWA_KEY_FILE=/etc/secret/cluster.key", "AWA_CONFIG=/etc/config/agent.json")
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Credential: &syscall.Credential{Uid: podUser, Gid: podGroup, Groups: []uint32{podFSGroup}},
	}
	return cmd
}

// TestKubernetes runs all programs with a key from a Secret, and a configuration from a ConfigMap.
func TestKubernetes(t *testing.T) {
	if !ownHost(t, "mount") {
		return
	}
	must(t, "install", "-D", "-t", "/etc/bin", program.Path("awa-agent"), program.Path("check_awa"))
	must(t, "install", "-d", "-g", fmt.Sprint(podFSGroup), "-m", "2770", "/etc/data")
	key := fileText(t, program.NewKey(t))
	secret := mountVolume(t, "/etc/secret/cluster.key", "3777")
	secret.update(key, podFSGroup, 0o440)
	const settings = `{"first": true, "my_name": "n1", "my_host": "10.0.0.1", "data_dir": "/etc/data", "checks": {%q: "true"}}`
	configMap := mountVolume(t, "/etc/config/agent.json", "2777")
	configMap.update(fmt.Sprintf(settings, "first"), podFSGroup, 0o644)

	agent := inPod("awa-agent run")
	log, _ := startServer(t, agent)
	run := func(line string) string { return outputOf(t, inPod(line)) }
	awaitText(t, log.String, "check=first state=ok", "msg=registered")

	for _, group := range []int{podGroup, podFSGroup} {
		for _, mode := range []os.FileMode{0o440, 0o640} {
			secret.update(key, group, mode)
			wantText(t, run("check_awa"), "exit 0$")
			wantText(t, run("awa-agent node set n1 --label a=b"), "exit 0$")
		}
	}
	wantText(t, run("awa-agent doctor"), "Only root and the agent's group can read", "exit 0$")

	write(t, "/etc/subpath.key", "") // subPath mounts the file itself
	must(t, "mount", "--bind", "-o", "ro", secret.path, "/etc/subpath.key")
	wantText(t, run("check_awa -k /etc/subpath.key"), "exit 0$")
	must(t, "umount", "/etc/subpath.key")

	secret.update(key+fileText(t, program.NewKey(t)), podFSGroup, 0o440)
	configMap.update(fmt.Sprintf(settings, "second"), podFSGroup, 0o644)
	testaid.NoError(t, agent.Process.Signal(syscall.SIGHUP))
	awaitText(t, log.String, `read the key file again.* keys="\w+ \w+"`, "check=second state=ok")
	wantText(t, run("check_awa"), "^AWA OK - 1 node online")

	for _, mode := range []os.FileMode{0o444, 0o460} {
		secret.update(key, podFSGroup, mode)
		wantText(t, run("check_awa"), "other users can read it", "exit 3$")
		wantText(t, run("awa-agent doctor"), "Other users can read the key file")
	}
	secret.update(key, foreignGroup, 0o440)
	wantText(t, run("check_awa"), "permission denied", "exit 3$")
	asRoot := inPod("awa-agent node list")
	asRoot.SysProcAttr = nil
	wantText(t, outputOf(t, asRoot), "other users can read it")

	// The same directory is not safe if the pod can write to it, or if it is not the kubelet's.
	secret.update(key, podFSGroup, 0o440)
	must(t, "mount", "-o", "remount,bind,rw", "/etc/config")
	wantText(t, run("awa-agent doctor"), `checks in .* is ignored`, "chmod go-w /etc/config\n", "exit 1$")
	must(t, "mount", "-o", "remount,bind,ro", "/etc/config")
	must(t, "cp", "--remove-destination", configMap.source+"/..data/agent.json", configMap.source)
	must(t, "rm", configMap.source+"/..data")
	wantText(t, run("awa-agent doctor"), `checks in .* is ignored`, "chmod go-w /etc/config\n", "exit 1$")
}
