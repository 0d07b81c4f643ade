package doctor

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// Root can enter every directory, so doctor must try it as the agent's user.
func TestUnreachableXFS(t *testing.T) {
	closed := filepath.Join(t.TempDir(), "closed")
	testaid.NoError(t, os.Mkdir(closed, 0))
	hidden := filepath.Join(closed, "my data")
	e := &exam{User: User{"agent", cmp.Or(os.Geteuid(), 1), 7}, XFSMounts: []string{"/", "/srv", hidden}}
	found := unreachableXFS(t.Context(), e)
	if len(found) != 1 || !found[0].Warning || !strings.Contains(found[0].Text, hidden) ||
		found[0].Commands[0] != "namei -l '"+hidden+"'" {
		t.Errorf("want one warning about %s, got\n%s", hidden, print(found))
	}
}
