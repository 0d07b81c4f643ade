package documents

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestDocuments_createdFiles pastes the commands that create a file of the reader's. Its mode doesn't depend on the
// umask, and a second paste keeps what the reader has added.
func TestDocuments_createdFiles(t *testing.T) {
	t.Parallel()
	const standIn = `htpasswd() { echo "$2:hash" >>"$1"; }` + "\n"
	for _, test := range []struct {
		document, section string
		block             int
		file              string
		mode              os.FileMode
	}{
		{"docs/install.md", "A monitoring host", 1, "/etc/are-we-alive/check.json", 0o644},
		{"docs/telegraf.md", "Set up Telegraf", 1, "/etc/are-we-alive/check.json", 0o644},
		{"docs/daily-use.md", "A password in front of the page", 0, "/etc/nginx/awa.users", 0o640},
	} {
		block := rig.Documents(t)[test.document].CodeOf(test.section)[test.block]
		block = strings.NewReplacer(test.file, "created", "www-data", strconv.Itoa(os.Getgid())).Replace(block)
		if strings.Contains(block, "/etc") {
			t.Fatalf("%s changes more than %s:\n%s", test.document, test.file, block)
		}
		for _, umask := range []string{"022", "077"} {
			file := filepath.Join(t.TempDir(), "created")
			paste := func() string {
				cmd := exec.Command("sh", "-c", standIn+"umask "+umask+"\n"+block)
				cmd.Dir = filepath.Dir(file)
				return rig.OutputOf(t, cmd)
			}
			rig.WantText(t, paste(), "exit 0$")
			info, err := os.Stat(file)
			testaid.NoError(t, err)
			if info.Mode() != test.mode {
				t.Errorf("%s: with umask %s, %s has the mode %o, want %o", test.document, umask, test.file, info.Mode(), test.mode)
			}
			rig.Write(t, file, "the reader's line\n")
			paste()
			rig.WantText(t, rig.FileText(t, file), "^the reader's line\n")
		}
	}
}
