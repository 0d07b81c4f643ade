package scripts

import (
	"regexp"
	"strings"
	"testing"

	"are-we-alive/test/support/rig"
)

// In uutils coreutils 0.8, sync FILE waits for every file system, even for a dead NFS mount. sync -d FILE doesn't.
func TestSync_waitsOnlyForItsFile(t *testing.T) {
	call := regexp.MustCompile(`(?m)^[^#\n]*?(?:^|[\s;&|({/])sync(?:[ \t;&|)].*)?$`)
	calls := 0
	for _, file := range rig.Tracked(t) {
		if !strings.HasPrefix(file, "packaging/") || strings.HasPrefix(file, "packaging/man") {
			continue
		}
		for _, line := range call.FindAllString(rig.FileText(t, "../../"+file), -1) {
			calls++
			if !strings.Contains(line, "sync -d ") {
				t.Errorf("%s runs sync without -d:\n%s", file, line)
			}
		}
	}
	if calls == 0 {
		t.Error("no script runs sync, but awa-hosts must before it renames its file")
	}
}
