// Package scripts tests the shell scripts in packaging, as far as that needs neither root nor a build.
package scripts

import (
	"os/exec"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/rig"
)

func TestCheckTag(t *testing.T) {
	const tag = "v" + awa.Version
	differs := func(pushed string) string {
		return "The tag " + pushed + " differs from the version " + awa.Version + " in pkg/awa/version.go: " +
			"delete the tag, then push " + tag + " or change the version.\n"
	}
	const isNoTag = " is not a tag: to publish a release, push the tag " + tag + ".\n"
	for name, c := range map[string]struct{ ref, refusal string }{
		"the version":          {"refs/tags/" + tag, ""},
		"another version":      {"refs/tags/v999.2.3", differs("v999.2.3")},
		"a release candidate":  {"refs/tags/" + tag + "-rc1", differs(tag + "-rc1")},
		"no v":                 {"refs/tags/" + awa.Version, differs(awa.Version)},
		"a branch named alike": {"refs/heads/" + tag, `"refs/heads/` + tag + `"` + isNoTag},
		"no ref":               {"", `""` + isNoTag},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := exec.CommandContext(t.Context(), "../../packaging/check-tag.sh", c.ref).CombinedOutput()
			if string(out) != c.refusal || (err == nil) != (c.refusal == "") {
				t.Errorf("check-tag.sh %q prints %q (%v), want %q", c.ref, out, err, c.refusal)
			}
		})
	}
}

func TestReleaseWorkflow_checksTheTagFirst(t *testing.T) {
	_, steps, _ := strings.Cut(rig.FileText(t, "../../.github/workflows/release.yml"), " run: ")
	const want = `packaging/check-tag.sh "$GITHUB_REF"`
	if first, _, _ := strings.Cut(steps, "\n"); first != want {
		t.Errorf("the first command of release.yml is %s, want %s", first, want)
	}
}
