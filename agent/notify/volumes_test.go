package notify

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

func TestChange_hasNewVolume(t *testing.T) {
	var alarm sentEvent
	for _, step := range []struct {
		detail string
		isNews bool
	}{
		{"/srv/archive is read-only, /srv/backup is read-only", true},
		{"/srv/backup is read-only", false},
		{"/db is read-only, /srv/backup is read-only", true},
		{"/db is read-only, /srv/archive is read-only, /srv/backup is read-only", false},
	} {
		volumes := awa.ParseVolumeFaults(step.detail)
		c := change{finding: diagnosis.Finding{Code: awa.FileSystemFailed, Volumes: volumes}}
		if got := c.hasNewVolume(alarm); got != step.isNews {
			t.Errorf("%q after %q: got %t, want %t", step.detail, alarm.Volumes, got, step.isNews)
		}
		if step.isNews {
			alarm.Volumes = withVolumes(alarm.Volumes, volumes)
		}
	}
}

func TestWithVolumes_forgetsTheOldest(t *testing.T) {
	told := ""
	for i := range 100 {
		told = withVolumes(told, awa.VolumeFaults{awa.NewVolumeFault(fmt.Sprint("/mnt/", i), awa.VolumeNoSpace)})
	}
	if got := awa.ParseVolumeFaults(told); len(got) != maxToldVolumes || !strings.HasSuffix(told, "/mnt/99 has no space left") {
		t.Errorf("got %d entries, want the newest %d: %s", len(got), maxToldVolumes, told)
	}
}
