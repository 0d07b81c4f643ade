package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// Root continues as the first owner on the way that isn't root.
func TestRulerOf(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give directories to others")
	}
	const user, other = 12345, 12346
	root, err := filepath.EvalSymlinks(t.TempDir())
	testaid.NoError(t, err)
	at := func(name string) string { return filepath.Join(root, name) }
	folder := func(name string, owner int, mode os.FileMode) {
		testaid.NoError(t, os.MkdirAll(at(name), 0o700))
		testaid.NoError(t, os.Chown(at(name), owner, owner))
		testaid.NoError(t, os.Chmod(at(name), mode))
	}
	link := func(to, name string, owner int) {
		testaid.NoError(t, os.Symlink(to, at(name)))
		testaid.NoError(t, os.Lchown(at(name), owner, owner))
	}
	folder("root", 0, 0o700)
	folder("user", user, 0o700)
	folder("user/root", 0, 0o700)
	folder("user/other", other, 0o700)
	folder("sticky", 0, 0o777|os.ModeSticky)
	folder("sticky/root", 0, 0o700)
	folder("sticky/user", user, 0o700)
	folder("group", 0, 0o770)
	testaid.NoError(t, os.Chown(at("group"), 0, user))
	folder("group/root", 0, 0o700)
	folder("group/user", user, 0o700)
	folder("all", 0, 0o777)
	link("../root", "user/link", user)
	link("user", "link to user", 0)
	link("root", "link to root", 0)
	link("root", "link of user", user)
	link(at("user")+"/../root", "long way", 0)
	link("loop", "loop", 0)
	testaid.NoError(t, os.WriteFile(at("file"), nil, 0o600))
	const replaced = "other users can replace files in "
	for name, want := range map[string]struct {
		uid int
		err string
	}{
		"root":              {uid: 0},
		"root/new/newer":    {uid: 0},
		"user":              {uid: user},
		"user/new":          {uid: user},
		"user/root":         {uid: user}, // which can replace it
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
				if _, err := os.Lstat(at(name)); !os.IsNotExist(err) {
					t.Error("root made a directory in the user's")
				}
			}
		})
	}
}
