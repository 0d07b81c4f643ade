package replica

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNoteSaved_logsEachFileOnce(t *testing.T) {
	withLab(t, func(l *lab) {
		a := l.startAgents(1)[0]
		save := func(at time.Time) {
			changes, err := a.st.Changes(0, 0)
			testaid.NoError(l.t, err)
			m := a.st.Meta()
			set := awa.ChangeSet{Cluster: m.Cluster, History: m.History, State: a.st.State(), Changes: changes}
			_, err = backup.SetAside(a.dir, set, awa.Position{}, "a test", at)
			testaid.NoError(l.t, err)
		}
		logged := func() int { return strings.Count(a.log.String(), `ERROR msg="saved conflicting changes to a file"`) }

		written := time.Now()
		save(written)
		save(written.Add(-time.Hour)) // the clock was set back
		l.waitFor("the files are no longer new", func() bool { return time.Since(written) > 2*maxAgeToLog })
		if logged() != 2 {
			l.t.Errorf("it logs\n%s", a.log)
		}

		a.stop()
		a = l.start(a.name, a.addr, a.dir, nil)
		a.waitForCondition(awa.SetAside, "(of n1)")
		if logged() != 0 || a.SavedAt() != written.Unix() {
			l.t.Errorf("after a restart, the file is from %d, and it logs\n%s", a.SavedAt(), a.log)
		}
	})
}
