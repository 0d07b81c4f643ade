package conf

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestKeyRemedy(t *testing.T) {
	const chown = "run chown root:nagios " + awa.CheckKeyFile + ", then chmod 640 " + awa.CheckKeyFile
	const newKey = "key check --for nagios"
	for name, test := range map[string]struct {
		path        string
		onlyForRoot bool
		group, want string
	}{
		"a check key that was just copied": {awa.CheckKeyFile, true, "nagios", chown},
		"another user would lose it":       {awa.CheckKeyFile, false, "nagios", newKey},
		"a group of many users":            {awa.CheckKeyFile, true, "users", newKey},
		"the cluster key":                  {awa.ClusterKeyFile, true, "nagios", newKey},
	} {
		if got := keyRemedy(test.path, test.onlyForRoot, "nagios", test.group); !strings.HasSuffix(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
