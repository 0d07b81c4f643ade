package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The controlling user of a path is the owner of its first component that root does not own.
func TestControllingUser(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give directories to others")
	}
	const user, other = 12345, 12346
	root, err := filepath.EvalSymlinks(t.TempDir())
	testaid.NoError(t, err)
	pathOf := func(name string) string { return filepath.Join(root, name) }
	mkdir := func(name string, owner int, mode os.FileMode) {
		testaid.NoError(t, os.MkdirAll(pathOf(name), 0o700))
		testaid.NoError(t, os.Chown(pathOf(name), owner, owner))
		testaid.NoError(t, os.Chmod(pathOf(name), mode))
	}
	symlink := func(to, name string, owner int) {
		testaid.NoError(t, os.Symlink(to, pathOf(name)))
		testaid.NoError(t, os.Lchown(pathOf(name), owner, owner))
	}
	mkdir("root", 0, 0o700)
	mkdir("user", user, 0o700)
	mkdir("user/root", 0, 0o700)
	mkdir("user/other", other, 0o700)
	mkdir("sticky", 0, 0o777|os.ModeSticky)
	mkdir("sticky/root", 0, 0o700)
	mkdir("sticky/user", user, 0o700)
	mkdir("group", 0, 0o770)
	testaid.NoError(t, os.Chown(pathOf("group"), 0, user))
	mkdir("group/root", 0, 0o700)
	mkdir("group/user", user, 0o700)
	mkdir("all", 0, 0o777)
	symlink("../root", "user/link", user)
	symlink("user", "link to user", 0)
	symlink("root", "link to root", 0)
	symlink("root", "link of user", user)
	symlink(pathOf("user")+"/../root", "long way", 0)
	symlink("loop", "loop", 0)
	testaid.NoError(t, os.WriteFile(pathOf("file"), nil, 0o600))
	const replaced = "other users can replace files in "
	for name, want := range map[string]struct {
		uid int
		err string
	}{
		"root":              {uid: 0},
		"root/new/newer":    {uid: 0},
		"user":              {uid: user},
		"user/new":          {uid: user},
		"user/root":         {uid: user}, // the user can replace root's directory
		"user/other":        {uid: user},
		"user/link":         {uid: user},
		"user/../root":      {uid: user},
		"link to user":      {uid: user},
		"link to user/new":  {uid: user},
		"link to root":      {uid: 0},
		"link to root/../x": {uid: 0},
		"link of user":      {uid: user},
		"long way":          {uid: user},
		"sticky":            {err: replaced + "ROOT/sticky,"},
		"sticky/root":       {uid: 0},
		"sticky/user":       {uid: user},
		"sticky/new":        {uid: 0},
		"group":             {err: replaced + "ROOT/group,"},
		"group/root":        {err: replaced + "ROOT/group,"},
		"group/user":        {uid: user},
		"all/new":           {err: replaced + "ROOT/all,"},
		"loop":              {err: "too many levels of symbolic links"},
		"file":              {err: "not a directory"},
		"file/new":          {err: "not a directory"},
	} {
		t.Run(name, func(t *testing.T) {
			uid, _, err := controllingUser(root + "/" + name)
			if want.err == "" {
				if err != nil || uid != want.uid {
					t.Errorf("%d, %v, want %d", uid, err, want.uid)
				}
			} else if err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), root, "ROOT"), want.err) {
				t.Errorf("%d, %v, want … %s …", uid, err, want.err)
			}
			if strings.HasPrefix(name, "user/new") {
				if _, err := os.Lstat(pathOf(name)); !os.IsNotExist(err) {
					t.Error("root made a directory in the user's")
				}
			}
		})
	}
}
