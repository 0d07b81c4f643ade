package report

import (
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// NodeTitle is the answer about the only selected node: "db2 is online, but its disk check is critical". namesFirst
// reports whether it says what the headline of the first finding says.
func (r Result) NodeTitle() (title string, namesFirst bool) {
	if r.Counts.All() != 1 {
		return r.Title(), false
	}
	n := r.Status.Nodes[0]
	status, _ := r.statusOf(n)
	title = nodeName(n.Node.Name) + " is " + strings.ToLower(status)
	switch {
	case n.Node.InMaintenance(r.at):
		return title + ", under maintenance", false
	case len(r.findings) == 0 || r.findings[0].state == OK:
		return title, false
	case r.findings[0].isAbsence():
		return r.findings[0].export().Headline, true
	case n.Verdict != awa.Online:
		return title, false
	}
	if problem := r.findings[0].predicate(); problem != "" {
		return title + ", but " + problem, true
	}
	if r.findings[0].Code == awa.OldList && r.findings[0].Name() != n.Node.Name {
		return title + ", by an old node list", false
	}
	return title + ", but has a problem", false
}

// predicate returns what is wrong with an online node, without its name. It is "" for causes that need a whole sentence.
func (f finding) predicate() string {
	check, _ := f.Code.CheckName()
	switch f.Cause {
	case diagnosis.CheckFails:
		if f.CheckState == awa.CheckWarning {
			return "its " + check + " check has a warning"
		}
		return "its " + check + " check is " + string(f.CheckState)
	case diagnosis.CheckFlapping:
		return "its " + check + " check keeps failing"
	case diagnosis.Flapping:
		return "keeps " + diagnosis.GoingOffline
	case diagnosis.Crashed:
		return awa.RebootedUnexpectedly
	case diagnosis.LosesPackets:
		return awa.LosingPackets
	case diagnosis.RequestsFail:
		return "some requests fail"
	}
	return ""
}
