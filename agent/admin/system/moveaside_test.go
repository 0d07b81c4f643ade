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
