package trust

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

// Limits on a key file. A rotation needs two keys.
const (
	maxKeyFile = 64 << 10 // bytes
	maxKeys    = 16       // each key adds CAs to try for every certificate
)

// ReadFile reads a key file. It has one key per line, all of one role, and "#" starts a comment. The first key is used,
// and all are accepted. Unless insecure is set, ReadFile refuses a file that its group or others can access, except a
// root-owned file that one group can read. A cluster key must also be mounted as a container's secret is, and this
// process must be in that group. ReadFile follows symbolic links and checks their target. Invalid content is an
// *awa.Fault with awa.ErrBadInput that names the file and line. No error reveals any part of a secret.
func ReadFile(path string, insecure bool) ([]Key, error) {
	var file fs.FileInfo
	text, err := files.Read(path, maxKeyFile, func(info fs.FileInfo) error {
		file = info
		return nil
	})
	_, wrongKind := errors.AsType[*files.Error](err)
	switch {
	case wrongKind:
		return nil, awa.Faultf(awa.ErrBadInput, "key file %v", err)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("key file: %w: copy it from another server, or make a cluster key with awa-agent key new", err)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("key file: %w: this runs as %s, so give that user a copy of the file, or run this as root",
			err, userName(uint32(os.Geteuid())))
	case err != nil:
		return nil, fmt.Errorf("key file: %w", err)
	}
	keys, err := ParseKeys(path, text)
	if err == nil && !insecure {
		err = checkReaders(path, file, keys[0].Role())
	}
	if err != nil {
		return nil, err
	}
	return keys, nil
}

// checkReaders returns an error if too many users can read a key file. Monitoring programs can share a check key
// through a group, and Kubernetes gives a pod its secrets through one of the pod's groups.
func checkReaders(path string, file fs.FileInfo, role awa.Role) error {
	mode := file.Mode().Perm()
	owner := file.Sys().(*syscall.Stat_t)
	switch {
	case mode&0o077 == 0:
		return nil
	case isReadByOneGroup(file) && role == awa.RoleCheck:
		return nil
	case isReadByOneGroup(file) && isOwnGroup(owner.Gid) && isMountedSecret(path):
		return nil
	case role != awa.RoleCheck:
		return badFile(path, 0, "other users can read it (mode %04o): run chmod 600 on it, and replace the key if "+
			"anyone read it", mode)
	}
	return badFile(path, 0, "too many users can read or write it (%s:%s, mode %04o): run chown root:%s %s, then "+
		"chmod 640 %[5]s", userName(owner.Uid), groupName(owner.Gid), mode, readingGroup(owner), path)
}

// isReadByOneGroup reports whether a file belongs to root, and the only other access is reading by a dedicated group.
func isReadByOneGroup(file fs.FileInfo) bool {
	owner := file.Sys().(*syscall.Stat_t)
	return file.Mode().Perm()&0o077 == 0o040 && owner.Uid == 0 && !isCatchAllGroup(owner.Gid)
}

// isOwnGroup reports whether gid is the primary or a supplementary group of this process.
func isOwnGroup(gid uint32) bool {
	groups, _ := os.Getgroups() // empty on error
	return int(gid) == os.Getegid() || slices.Contains(groups, int(gid))
}

// isMountedSecret reports whether a file is on a read-only mount, or in a directory with the link ..data of Kubernetes.
// Anywhere else, a cluster key with a group is likely to be a copy that was given to monitoring in place of a check key.
func isMountedSecret(path string) bool {
	const readOnly = 1 // ST_RDONLY on Linux, MNT_RDONLY on macOS and FreeBSD
	var mount syscall.Statfs_t
	if syscall.Statfs(path, &mount) == nil && mount.Flags&readOnly != 0 {
		return true
	}
	_, err := os.Readlink(filepath.Join(filepath.Dir(path), "..data"))
	return err == nil
}

// isCatchAllGroup reports whether a group is a catch-all, such as users or nogroup.
func isCatchAllGroup(gid uint32) bool {
	switch groupName(gid) {
	case "users", "nogroup", "nobody", "everyone":
		return true
	case "staff":
		return runtime.GOOS == "darwin"
	}
	return false
}

// readingGroup suggests a group for a check key file: the process's, the file's or the file owner's, or "nagios".
func readingGroup(file *syscall.Stat_t) string {
	all := []uint32{uint32(os.Getegid()), file.Gid}
	if u, err := user.LookupId(fmt.Sprint(file.Uid)); err == nil {
		gid, _ := strconv.ParseUint(u.Gid, 10, 32)
		all = append(all, uint32(gid))
	}
	for _, gid := range all {
		if gid != 0 && !isCatchAllGroup(gid) {
			return groupName(gid)
		}
	}
	return "nagios"
}

func userName(uid uint32) string {
	if u, err := user.LookupId(fmt.Sprint(uid)); err == nil {
		return u.Username
	}
	return fmt.Sprint(uid)
}

func groupName(gid uint32) string {
	if g, err := user.LookupGroupId(fmt.Sprint(gid)); err == nil {
		return g.Name
	}
	return fmt.Sprint(gid)
}

// badFile returns an error for a key file; line 0 means the whole file. The text must not quote the file, because an
// invalid line may contain a key.
func badFile(path string, line int, format string, args ...any) error {
	where := "key file " + path
	if line > 0 {
		where += fmt.Sprintf(", line %d", line)
	}
	return awa.Faultf(awa.ErrBadInput, "%s: %s", where, fmt.Sprintf(format, args...))
}

// ParseKeys reads the text of a key file, as ReadFile says; path is for
// messages. A key that comes twice counts once.
func ParseKeys(path string, text []byte) ([]Key, error) {
	if len(text) > maxKeyFile {
		return nil, badFile(path, 0, "it is larger than %d KiB: this is not a key file", maxKeyFile>>10)
	}
	if files.IsUTF16(text) {
		return nil, badFile(path, 0, "it is UTF-16, and must be UTF-8: copy the file itself, not its text "+
			"from a terminal")
	}
	var keys []Key
	for i, line := range strings.Split(string(text), "\n") {
		n := i + 1
		// Windows files can start with a byte order mark, which ends up on a later line if files are concatenated.
		content, _, _ := strings.Cut(strings.TrimPrefix(line, "\ufeff"), "#")
		words := strings.Fields(content)
		if len(words) == 0 {
			continue
		}
		k, err := parseKey(words)
		if err != nil {
			return nil, badFile(path, n, "%v", err)
		}
		if len(keys) > 0 && k.Role() != keys[0].Role() {
			return nil, badFile(path, n, "this is a %s key, and the first in the file is a %s key: keep them in "+
				"separate files", k.Role(), keys[0].Role())
		}
		if slices.ContainsFunc(keys, k.Equal) {
			continue
		}
		if len(keys) == maxKeys {
			return nil, badFile(path, n, "too many keys, at most %d are allowed: remove unused keys", maxKeys)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, badFile(path, 0, "it has no key: copy the file from another server, or make one with awa-agent "+
			"key new")
	}
	return keys, nil
}

// parseKey parses the words of a key line. Its errors never quote them.
func parseKey(words []string) (Key, error) {
	version := words[0]
	isNewer := len(version) == len(keyVersion) && version > keyVersion && version <= "awa9"
	if len(words) == 3 && isNewer {
		return Key{}, errors.New("this key was made by a newer version of are-we-alive: upgrade, or make a new key")
	}
	if version != keyVersion {
		return Key{}, fmt.Errorf("it does not start with %s: a key looks like %[1]s member BASE64, and # starts a comment",
			keyVersion)
	}
	if len(words) != 3 || !isKeyRole(awa.Role(words[1])) {
		return Key{}, fmt.Errorf("it is not a key: a key looks like %s member BASE64 or %[1]s check BASE64", keyVersion)
	}
	role := awa.Role(words[1])
	b, err := base64.StdEncoding.Strict().DecodeString(words[2])
	if err != nil || len(b) != sizeOf(role) {
		return Key{}, fmt.Errorf("the third word is not the %d bytes of a %s key in base64: copy the line again, "+
			"exactly as it is", sizeOf(role), role)
	}
	return newKey(role, b), nil
}

// WriteFile writes a new key file that only its owner can read. The keys in more must have k's role. If the file
// exists, the error is an *awa.Fault with awa.ErrBadInput. On success, the file is synced to disk.
func WriteFile(path string, k Key, more ...Key) error {
	dir, name := filepath.Split(path)
	return writeNew(dir, newFile{name, []byte(k.FileText(more...)), 0o600})
}

type newFile struct {
	name string
	text []byte
	mode fs.FileMode
}

// writeNew creates all files in a directory and syncs them, or leaves none. It opens the directory once, so that writes
// and deletions stay in it even if its path changes.
func writeNew(dir string, all ...newFile) error {
	folder, err := os.OpenRoot(cmp.Or(dir, "."))
	if err != nil {
		return notWritten(filepath.Join(dir, all[0].name), err)
	}
	defer folder.Close()
	return writeIn(folder, all...)
}

func writeIn(folder *os.Root, all ...newFile) error {
	for i, file := range all {
		f, err := folder.OpenFile(file.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, file.mode)
		created := all[:i]
		if err == nil {
			created = all[:i+1]
			f.Chmod(file.mode) // overrides the umask; some file systems have no modes
			_, err = f.Write(file.text)
			err = cmp.Or(err, f.Sync(), f.Close())
		}
		if err != nil {
			for _, file := range created {
				folder.Remove(file.name)
			}
			return notWritten(filepath.Join(folder.Name(), file.name), err)
		}
	}
	return files.SyncRoot(folder)
}

// notWritten puts the full path into an os.Root error, which has only the base name.
func notWritten(path string, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return awa.Faultf(awa.ErrBadInput, "%s already exists and is never overwritten: name another path, or move "+
			"it away first", path)
	}
	return &fs.PathError{Op: "open", Path: path, Err: cmp.Or(errors.Unwrap(err), err)}
}
