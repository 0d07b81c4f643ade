package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/disks"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// readKey is the verb of systemctl after which the agent uses its key file, whether it was running or not.
const readKey = "reload-or-restart"

// keyFile checks the key file and its permissions.
func keyFile(_ context.Context, e *exam) []Finding { return e.keyFault() }

func (e *exam) inspectKey(ctx context.Context) []Finding {
	if e.KeyFile == "" {
		return e.noKey()
	}
	file := words.ShellWord(e.KeyFile)
	name := e.User.Name
	info, err := os.Stat(e.KeyFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return e.copyKey("There is no key file " + e.KeyFile)
	case errors.Is(err, fs.ErrPermission): // this user can't enter its directory
		return nil
	case err != nil:
		return Fault("The key file can't be read: "+err.Error(), "Check its disk", "dmesg | tail -n 20")
	}
	if e.namesForeignKey() {
		return e.then("restart", Fault("The key file "+e.KeyFile+" has no cluster key", "Correct its path", e.Edit("key_file")))
	}
	mode := info.Mode().Perm()
	isForGroup := mode&0o077 != 0 && isAcceptedKey(e.KeyFile)
	if mode&0o077 != 0 && !isForGroup && !e.Insecure {
		text := fmt.Sprintf("Other users can read the key file %s (mode %04o)", e.KeyFile, mode)
		return e.then(readKey, Fault(text,
			`If anyone else may have read it, see "Change the key" in /usr/share/doc/are-we-alive/docs/reference/keys.md. `+
				"First let only its owner read it",
			"chmod 600 "+file))
	}
	if !isForGroup && !e.agentCanReadKey(ctx, mode) {
		text := fmt.Sprintf("%s, the agent's user, can't read the key file %s (mode %04o, owner %s)", name, e.KeyFile,
			mode, ownerOf(info))
		if system.OwnerOf(e.KeyFile) != 0 && !e.isInOwnDir(e.KeyFile) { // a person's, or in a closed home
			install := "install -b -o " + words.ShellWord(name) + " -m 600 " + file + " " + awa.ClusterKeyFile
			return e.then("restart", Fault(text, "Give the agent a copy", install, e.Set("key_file", awa.ClusterKeyFile)))
		}
		return e.then(readKey, Fault(text, "Give it to "+name, "chown "+words.ShellWord(name)+" "+file+" && chmod 600 "+file))
	}
	keys, err := trust.ReadFile(e.KeyFile, true)
	switch {
	case errors.Is(err, fs.ErrPermission): // only this user can't read it, which is fine
	case err != nil:
		return e.copyKey("The key file can't be used: "+err.Error(), system.MoveAside(e.KeyFile, ".old"))
	case keys[0].Role() == awa.RoleCheck:
		return e.copyKey(e.KeyFile+" has a check key, and an agent needs the cluster key", system.MoveAside(e.KeyFile, ".old"))
	}
	if isForGroup {
		return Fine("Only root and the agent's group can read the key file " + e.KeyFile)
	}
	if mode&0o077 != 0 {
		return Fine("Other users can read the key file " + e.KeyFile + ", which the configuration allows (insecure)")
	}
	return Fine("Only " + ownerOf(info) + " can read the key file " + e.KeyFile)
}

// namesForeignKey reports whether key_file names a file that is probably another program's, such as a TLS key: it has no
// cluster key, and is in none of the agent's directories.
func (e *exam) namesForeignKey() bool {
	if e.Here || e.Settings["key_file"] == nil || e.isInOwnDir(e.KeyFile) {
		return false
	}
	keys, err := trust.ReadFile(e.KeyFile, true)
	if err != nil {
		return !errors.Is(err, fs.ErrPermission)
	}
	return keys[0].Role() == awa.RoleCheck
}

// isInOwnDir reports whether a file is beside the agent's configuration or data.
func (e *exam) isInOwnDir(file string) bool {
	own := []string{filepath.Dir(awa.ConfigFile), filepath.Dir(e.ConfigFile), e.DataDir}
	return slices.Contains(own, filepath.Dir(file))
}

// isAcceptedKey reports whether this process may use a key file without insecure. In a container, it has the groups of
// the agent.
func isAcceptedKey(path string) bool {
	_, err := trust.ReadFile(path, false)
	return err == nil
}

// agentCanReadKey reports whether the agent's user can read the key file, which has the given mode.
func (e *exam) agentCanReadKey(ctx context.Context, mode fs.FileMode) bool {
	// At every start, the service makes its user the owner of the default key file.
	if e.unit().ours && e.KeyFile == awa.ClusterKeyFile {
		return mode&0o400 != 0
	}
	return e.User.may(ctx, "-r", e.KeyFile)
}

// configFile checks that the service can read its configuration. A running agent may have read it while it still could.
func configFile(ctx context.Context, e *exam) []Finding {
	if !e.unit().ours || !exists(e.ConfigFile) || e.User.may(ctx, "-r", e.ConfigFile) {
		return nil
	}
	text := e.User.Name + ", the agent's user, can't read the configuration " + e.ConfigFile
	file := words.ShellWord(e.ConfigFile)
	return e.then("restart", Fault(text, "Let only its group read it", fmt.Sprintf("chgrp %d %s", e.User.GID, file),
		"chmod 640 "+file))
}

// deniedConfig reports a configuration that this user can't read. That is the default, so it is a fault only if the
// agent doesn't answer either.
func deniedConfig(_ context.Context, e *exam) []Finding {
	if !e.Denied {
		return nil
	}
	found := unreadableConfig(e.ConfigFile, fs.ErrPermission)
	if e.local().runs() {
		return Warning(found[0].Text+", so it was not checked", found[0].Remedy, found[0].Commands...)
	}
	return found
}

// noKey returns the findings for an agent without a key file.
func (e *exam) noKey() []Finding {
	ip := net.ParseIP(e.Host)
	switch {
	case e.lacksSettings(): // the key file is unknown
		return nil
	case e.Insecure:
		return Fine("There is no key, so anyone who reaches the agent can change the node list (insecure)")
	case ip != nil && ip.IsLoopback():
		return Fine("There is no key, so only programs on " + e.Name + " reach its agent")
	case slices.ContainsFunc(e.answers(), func(a answer) bool { return !a.own && a.err == nil }):
		return Fine("There is no key, and other agents have none either")
	}
	return e.copyKey("There is no key file, so no other server reaches " + e.Name)
}

// copyKey returns a fault whose remedy is to copy the cluster key, or to create it for a new cluster. commands come
// first in the remedy.
func (e *exam) copyKey(text string, commands ...string) []Finding {
	path := words.ShellWord(cmp.Or(e.KeyFile, awa.ClusterKeyFile))
	all := e.agents()
	i := slices.IndexFunc(all, func(a answer) bool { return !a.own && a.node.Name != e.Name })
	switch {
	case i >= 0:
		return e.then(readKey, Fault(text, "Copy the cluster key from another server",
			append(commands, "scp "+sshHost(all[i].node.Host)+":"+path+" "+path)...))
	case e.Here: // init makes the missing key
		return e.then(readKey, Fault(text, "Create a new key", commands...))
	case e.First && (len(e.list().nodes) == 1 || errors.Is(e.list().err, fs.ErrNotExist)): // a new key harms no agent
		return e.then(readKey, Fault(text, "Create a key for this new cluster",
			append(commands, "awa-agent key new "+path)...))
	}
	return e.then(readKey, Fault(text, "First copy "+path+" from another server of the cluster"))
}

// sshHost puts an IPv6 address in brackets, for scp.
func sshHost(host string) string {
	if strings.Contains(host, ":") {
		return "[" + host + "]"
	}
	return host
}

// ownerOf names a file's owner.
func ownerOf(info fs.FileInfo) string {
	uid := strconv.Itoa(int(info.Sys().(*syscall.Stat_t).Uid))
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "user " + uid
}

// disk checks that the agent can write to its data directory.
func disk(_ context.Context, e *exam) []Finding { return e.diskIs() }

func (e *exam) inspectDisk() []Finding {
	dir := e.DataDir
	for !exists(dir) && dir != filepath.Dir(dir) { // the agent creates missing directories
		dir = filepath.Dir(dir)
	}
	if failure := disks.Failure(dir); failure != "" {
		return Fault("The file system of "+e.DataDir+" "+failure,
			"Check the disk, and repair its file system. This shows the error", "journalctl -k -e")
	}
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return Fault("The disk of "+e.DataDir+" can't be read: "+err.Error(), "Check its disk", "dmesg | tail -n 20")
	}
	free := uint64(max(0, stat.Bavail)) * uint64(stat.Bsize)
	mount := words.ShellWord(mountOf(dir))
	switch {
	case errors.Is(syscall.Access(dir, 2), syscall.EROFS):
		return Fault("The disk of "+e.DataDir+" is read-only", "If dmesg shows no error of this disk, allow writing again",
			"mount -o remount,rw "+mount)
	case disks.IsFull(dir):
		return Fault(fmt.Sprintf("The disk of %s is full (%s free)", e.DataDir, size(free)),
			"Delete what you don't need. The agent then recovers. This lists the largest directories",
			"du -xh "+mount+" | sort -h | tail -n 20")
	case stat.Files > 0 && stat.Ffree == 0:
		return Fault("The disk of "+e.DataDir+" has no free inodes",
			"Delete files that you don't need. The agent then recovers. This lists the directories with the most",
			"du -x --inodes "+mount+" | sort -n | tail -n 20")
	}
	// Root may have run an agent by hand in another user's directory.
	path := filepath.Join(e.DataDir, "awa.db")
	fileOwner := statOf(path).Uid
	dirOwner := statOf(e.DataDir).Uid
	if exists(path) && dirOwner != 0 && fileOwner != dirOwner {
		text := path + " has a different owner from its directory, so the agent can't use it"
		if store.IsSharedDir(e.DataDir, e.User.UID) {
			return e.then("restart", Fault(text, otherDataDir+", and move awa.db there", e.Edit("data_dir")))
		}
		return e.then("restart", Fault(text, "Give the agent's user all of its files",
			"chown -R "+words.ShellWord(e.User.Name)+": "+words.ShellWord(e.DataDir)))
	}
	return Fine(e.DataDir + " has " + size(free) + " of free space")
}

// unreachableXFS warns of each XFS below a directory that the agent can't enter.
func unreachableXFS(ctx context.Context, e *exam) (found []Finding) {
	for _, point := range e.XFSMounts {
		if !e.User.may(ctx, "-x", filepath.Dir(point)) {
			text := e.User.Name + ", the agent's user, can't reach the XFS at " + awa.CleanText(point) +
				", so the agent can miss its failure"
			found = append(found, Warning(text,
				"Let that user enter the directories above it, or add it to ignore_mounts. This shows their permissions",
				"namei -l "+words.ShellWord(point))...)
		}
	}
	return found
}

// statOf returns the status of a file, or zeros if it can't be read.
func statOf(path string) (stat syscall.Stat_t) {
	syscall.Stat(path, &stat)
	return stat
}

// mountOf returns the mount point of dir's file system.
func mountOf(dir string) string {
	dir, _ = filepath.Abs(dir) // Statfs has found it, so the working directory exists
	for dir != filepath.Dir(dir) && statOf(filepath.Dir(dir)).Dev == statOf(dir).Dev {
		dir = filepath.Dir(dir)
	}
	return dir
}

// size formats a number of bytes with a decimal unit.
func size(bytes uint64) string {
	n := float64(bytes)
	units := []string{"bytes", "kB", "MB", "GB", "TB", "PB", "EB"}
	for n >= 999.5 {
		n /= 1000
		units = units[1:]
	}
	return fmt.Sprintf("%.3g %s", n, units[0])
}
