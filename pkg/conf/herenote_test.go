package conf

import (
	"os"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestHereNote(t *testing.T) {
	t.Chdir(t.TempDir())
	testaid.NoError(t, os.WriteFile("server.json", nil, 0o600))
	if got := hereNote("server.json"); got != "" {
		t.Errorf("hereNote without an agent in the directory = %q, want none", got)
	}
	testaid.NoError(t, os.WriteFile(awa.ConfigName, []byte("{}"), 0o600))
	testaid.NoError(t, os.Mkdir(HereDir, 0o700))
	for file, want := range map[string]bool{"server.json": true, "missing.json": false} {
		if got := hereNote(file); (got != "") != want {
			t.Errorf("hereNote(%s) = %q, want a note: %t", file, got, want)
		}
	}
}
