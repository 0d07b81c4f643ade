package conf

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"are-we-alive/pkg/awa"
)

// Guess says why a client asks the default address, although the local agent may have another.
type Guess struct {
	File   string // the agent's configuration
	Denied bool   // this user may not read File; otherwise File is broken
}

// Explain returns the sentence for a guessed address at which no agent answers. flag is the option that names an agent.
// The sentence has no quotes, which a plugin line would lose.
func (g Guess) Explain(addr, flag string) string {
	cause := g.File + " has an error"
	remedy := "see the error with sudo awa-agent doctor"
	switch dir := closedDir(g.File); {
	case dir != "":
		cause = "this user can't enter the directory of " + g.File
		remedy = "name the agent with " + flag
		if dir == filepath.Dir(awa.ConfigFile) { // any other may be a home
			remedy += ", or run sudo chmod 755 " + dir
		}
	case g.Denied:
		cause = "this user can't read " + g.File
		remedy = "name the agent with " + flag + " or in " + awa.CheckConfigFile
	}
	return fmt.Sprintf("no agent answers at %s, and its real address is unknown because %s: %s", addr, cause, remedy)
}

// closedDir returns the directory that keeps this user from seeing whether the file at path exists, or "".
func closedDir(path string) (dir string) {
	for path != filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrPermission) {
			break
		}
		path = filepath.Dir(path)
		dir = path
	}
	return dir
}
