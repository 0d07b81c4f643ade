package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// derivedCodes reports this server's full volumes, its unexpected reboot, and the packet loss of its link and its paths.
// The reboot is only a warning, because nothing is left to fix.
func derivedCodes(_ context.Context, e *exam) (found []Finding) {
	st := e.status()
	isOwn := func(n awa.Node) bool { return n.Key() == awa.NameKey(st.Agent) }
	own := slices.DeleteFunc(diagnosis.Diagnose(st, time.Now()), func(f diagnosis.Finding) bool {
		return !f.Code.Has(awa.Derived) || f.Maintained || !slices.ContainsFunc(f.Concerned(), isOwn)
	})
	for _, f := range diagnosis.Group(own, nil) {
		text := fmt.Sprintf("%s (%s): %s", f.Headline(), f.Code, f.Why())
		remedy := f.Advice().WithoutPeriod()
		switch f.Cause {
		case diagnosis.Crashed:
			found = append(found, Warning(text, remedy, commandsOf(f)...)...)
		case diagnosis.FullVolume:
			found = append(found, Fault(text, remedy+". This shows the free space and inodes",
				"df -lh --output=target,avail,iavail")...)
		default:
			found = append(found, Fault(text, remedy+". This shows the errors of each interface", "ip -s link")...)
		}
	}
	return found
}
