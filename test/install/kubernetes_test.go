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
	"are-we-alive/test/support/rig"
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
	rig.Must(t, "chmod", dirMode, v.source)
	rig.Must(t, "ln", "-s", "..data/"+name, v.source)
	rig.Must(t, "mkdir", dir)
	rig.Must(t, "mount", "--bind", "-o", "ro", v.source, dir)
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
	rig.Write(v.t, file, text)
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
	if !rig.OwnHost(t, "mount") {
		return
	}
	rig.Must(t, "install", "-D", "-t", "/etc/bin", program.Path("awa-agent"), program.Path("check_awa"))
	rig.Must(t, "install", "-d", "-g", fmt.Sprint(podFSGroup), "-m", "2770", "/etc/data")
	key := rig.FileText(t, program.NewKey(t))
	secret := mountVolume(t, "/etc/secret/cluster.key", "3777")
	secret.update(key, podFSGroup, 0o440)
	const settings = `{"first": true, "my_name": "n1", "my_host": "10.0.0.1", "data_dir": "/etc/data", "checks": {%q: "true"}}`
	configMap := mountVolume(t, "/etc/config/agent.json", "2777")
	configMap.update(fmt.Sprintf(settings, "first"), podFSGroup, 0o644)

	agent := inPod("awa-agent run")
	log, _ := rig.StartServer(t, agent)
	run := func(line string) string { return rig.OutputOf(t, inPod(line)) }
	rig.AwaitText(t, log.String, "check=first state=ok", "msg=registered")

	for _, group := range []int{podGroup, podFSGroup} {
		for _, mode := range []os.FileMode{0o440, 0o640} {
			secret.update(key, group, mode)
			rig.WantText(t, run("check_awa"), "exit 0$")
			rig.WantText(t, run("awa-agent node set n1 --label a=b"), "exit 0$")
		}
	}
	rig.WantText(t, run("awa-agent doctor"), "Only root and the agent's group can read", "exit 0$")

	rig.Write(t, "/etc/subpath.key", "") // subPath mounts the file itself
	rig.Must(t, "mount", "--bind", "-o", "ro", secret.path, "/etc/subpath.key")
	rig.WantText(t, run("check_awa -k /etc/subpath.key"), "exit 0$")
	rig.Must(t, "umount", "/etc/subpath.key")

	secret.update(key+rig.FileText(t, program.NewKey(t)), podFSGroup, 0o440)
	configMap.update(fmt.Sprintf(settings, "second"), podFSGroup, 0o644)
	testaid.NoError(t, agent.Process.Signal(syscall.SIGHUP))
	rig.AwaitText(t, log.String, `read the key file again.* keys="\w+ \w+"`, "check=second state=ok")
	rig.WantText(t, run("check_awa"), "^AWA OK - 1 node online")

	for _, mode := range []os.FileMode{0o444, 0o460} {
		secret.update(key, podFSGroup, mode)
		rig.WantText(t, run("check_awa"), "other users can read it", "exit 3$")
		rig.WantText(t, run("awa-agent doctor"), "Other users can read the key file")
	}
	secret.update(key, foreignGroup, 0o440)
	rig.WantText(t, run("check_awa"), "permission denied", "exit 3$")
	asRoot := inPod("awa-agent node list")
	asRoot.SysProcAttr = nil
	rig.WantText(t, rig.OutputOf(t, asRoot), "other users can read it")

	// The same directory is not safe if the pod can write to it, or if it is not the kubelet's.
	secret.update(key, podFSGroup, 0o440)
	rig.Must(t, "mount", "-o", "remount,bind,rw", "/etc/config")
	rig.WantText(t, run("awa-agent doctor"), `checks in .* is ignored`, "Use a copy", "exit 1$")
	rig.Must(t, "mount", "-o", "remount,bind,ro", "/etc/config")
	rig.Must(t, "cp", "--remove-destination", configMap.source+"/..data/agent.json", configMap.source)
	rig.Must(t, "rm", configMap.source+"/..data")
	rig.WantText(t, run("awa-agent doctor"), `checks in .* is ignored`, "Use a copy", "exit 1$")
}
