package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestMoveAside_worksEveryTime(t *testing.T) {
	data := filepath.Join(t.TempDir(), "my data")
	for _, suffix := range []string{".old", ".old2", ".old3"} {
		testaid.NoError(t, os.Mkdir(data, 0o700))
		testaid.NoError(t, exec.Command("sh", "-c", MoveAside(data+"/", ".old")).Run())
		if Exists(data) || !Exists(data+suffix) {
			t.Fatalf("the directory was not moved to %s", data+suffix)
		}
	}
}

func TestMoveDataAside_leavesTheAgentADirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		testaid.Skip(t, "only root can give a directory to another user")
	}
	data := filepath.Join(t.TempDir(), "my data")
	testaid.NoError(t, os.Mkdir(data, 0o700))
	testaid.NoError(t, os.Chown(data, 61000, 61000))
	testaid.NoError(t, exec.Command("sh", "-c", MoveDataAside(data, ".old")).Run())
	if !Exists(data+".old") || OwnerOf(data) != 61000 {
		t.Errorf("the new directory belongs to %d, want its former owner", OwnerOf(data))
	}
}
