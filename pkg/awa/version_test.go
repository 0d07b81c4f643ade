package awa

import (
	"runtime/debug"
	"testing"
)

func TestVersionOf(t *testing.T) {
	const commit = "39e6b42d9e94058c2f7c9d9959c8b57abd07a82b"
	tests := map[string]struct{ module, commit, modified, want string }{
		"a release":              {"v" + Version, commit, "false", Version},
		"no commit was recorded": {"(devel)", "", "", Version},
		"no tag":                 {"v0.0.0-20261226160603-39e6b42d9e94", commit, "false", Version + "+39e6b42"},
		"another tag":            {"v" + Version + "-rc1", commit, "false", Version + "+39e6b42"},
		"a modified release":     {"v" + Version + "+dirty", commit, "true", Version + "+39e6b42.changed"},
		"a short revision":       {"(devel)", "42", "false", Version + "+42"},
	}
	for name, test := range tests {
		info := &debug.BuildInfo{
			Main:     debug.Module{Version: test.module},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: test.commit}, {Key: "vcs.modified", Value: test.modified}},
		}
		if got := versionOf(info); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
