package files

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestRead(t *testing.T) {
	const most = 1 << 10
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for name, size := range map[string]int{"empty": 0, "full": most, "large": most + 1} {
		testaid.NoError(t, os.WriteFile(at(name), make([]byte, size), 0o600))
	}
	for _, link := range [][2]string{{"full", "link"}, {"/dev/zero", "zero"}, {"pipe", "link to pipe"},
		{".", "link to directory"}, {"nowhere", "dangling"}, {"loop", "loop"}} {
		testaid.NoError(t, os.Symlink(link[0], at(link[1])))
	}
	testaid.NoError(t, syscall.Mkfifo(at("pipe"), 0o600))
	ln, err := net.Listen("unix", at("socket"))
	testaid.NoError(t, err)
	defer ln.Close()
	for name, want := range map[string]string{
		"empty": "", "full": "", "link": "",
		"large":             "DIR/large is larger than 1 KiB",
		".":                 "DIR is a directory: name a file in it",
		"link to directory": "DIR/link to directory is a directory: name a file in it",
		"pipe":              "DIR/pipe is a pipe: write what comes out of it to a file, and name that file",
		"link to pipe":      "DIR/link to pipe is a pipe: write what comes out of it to a file, and name that file",
		"zero":              "DIR/zero is a device: name a regular file",
		"socket":            "DIR/socket is a socket: name a regular file",
		"none":              "open DIR/none: no such file or directory",
		"dangling":          "open DIR/dangling: no such file or directory",
		"loop":              "open DIR/loop: too many levels of symbolic links",
		"full/below":        "open DIR/full/below: not a directory",
	} {
		t.Run(name, func(t *testing.T) {
			b, err := Read(at(name), most, nil)
			if want == "" {
				wrongSize := name != "empty" && len(b) != most
				if err != nil || wrongSize {
					t.Errorf("%d bytes, %v", len(b), err)
				}
				return
			}
			if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != want || b != nil {
				t.Errorf("%d bytes, %v, want %s", len(b), err, want)
			}
		})
	}
	t.Run("what is open is looked at before it is read", func(t *testing.T) {
		refused := errors.New("refused")
		if b, err := Read(at("full"), most, func(fs.FileInfo) error { return refused }); b != nil || err != refused {
			t.Errorf("%d bytes, %v", len(b), err)
		}
	})
	t.Run("a file that grows while it is read", func(t *testing.T) {
		// /proc/self/maps reports a size of 0, although it has content.
		info, err := os.Stat("/proc/self/maps")
		if err != nil || info.Size() != 0 {
			t.Fatalf("Stat(/proc/self/maps) = %+v, %v; want size 0", info, err)
		}
		var large *Error
		if b, err := Read("/proc/self/maps", 64, nil); !errors.As(err, &large) || large.Kind != "" || b != nil {
			t.Errorf("%d bytes, %v", len(b), err)
		}
	})
}
