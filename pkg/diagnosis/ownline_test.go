package diagnosis

import (
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func atSite(site string, n awa.NodeStatus) awa.NodeStatus {
	n.Node.Labels = map[string]string{awa.SiteLabel: site}
	return n
}

func inBranch(site string, n awa.NodeStatus) awa.NodeStatus {
	n.Node = n.Node.WithOutboundOnly(true)
	return atSite(site, n)
}

// findingsAboutShop returns the finding about the second node in the check of all nodes, and in that of this one alone.
func findingsAboutShop(st awa.ClusterStatus) (whole, alone Finding) {
	whole = Diagnose(st, now)[0]
	named := st.Nodes[1:2]
	backdrop := NewBackdrop(st, now)
	st.Nodes = backdrop.Around(named, nil)
	st.Whole = backdrop.Whole(st, named, now)
	st.Nodes = named
	return whole, DiagnosePart(st, now)[0]
}

func TestDiagnose_ownLine(t *testing.T) {
	blog := darkAt("blog", "192.0.2.2")
	rebooting := blog
	rebooting.Goodbye = &awa.Goodbye{Reason: awa.StopReboot, At: now}
	wiki := func(web awa.WebResult) awa.NodeStatus { return website(online("wiki"), web) }
	for name, c := range map[string]struct {
		others []awa.NodeStatus
		want   Cause
	}{
		"two addresses are dark":    {[]awa.NodeStatus{blog}, OwnLine},
		"one address is dark":       {[]awa.NodeStatus{darkAt("blog", "192.0.2.1")}, NoAnswer},
		"a third website works":     {[]awa.NodeStatus{blog, wiki(awa.WebResult{})}, NoAnswer},
		"a third one answers 503":   {[]awa.NodeStatus{blog, answers("wiki", 503, "")}, NoAnswer},
		"another begins to fail":    {[]awa.NodeStatus{wiki(awa.WebResult{FailingMS: 9000})}, OwnLine},
		"another begins to say 503": {[]awa.NodeStatus{wiki(awa.WebResult{FailingMS: 9000, IsBadAnswer: true})}, NoAnswer},
		"the other's server boots":  {[]awa.NodeStatus{rebooting}, NoAnswer},
		"agents at one site":        {[]awa.NodeStatus{blog, atSite("a", online("n3")), atSite("a", online("n4"))}, OwnLine},
		"agents at two sites":       {[]awa.NodeStatus{blog, atSite("a", online("n3")), atSite("b", online("n4"))}, NoAnswer},
		"a branch still reports":    {[]awa.NodeStatus{blog, atSite("a", online("n3")), inBranch("b", online("n4"))}, NoAnswer},
		"the other site is silent":  {[]awa.NodeStatus{blog, atSite("a", online("n3")), atSite("b", silent("n4"))}, OwnLine},
	} {
		st := statusOf(slices.Concat([]awa.NodeStatus{darkAt("shop", "192.0.2.1"), online("n2")}, c.others)...)
		if whole, alone := findingsAboutShop(st); whole.Cause != c.want || alone.Cause != c.want {
			t.Errorf("%s: got %s, and %s for the website alone; want %s", name, whole.Cause, alone.Cause, c.want)
		}
	}
}

func TestOwnLine_isInEveryHeadline(t *testing.T) {
	f := Finding{Cause: OwnLine, Verdict: awa.Offline, Nodes: []awa.Node{{Name: "shop"}}}
	for _, text := range []string{f.Headline(), f.StillHeadline(), f.EndHeadline(0), f.PastHeadline(0), f.Reason(),
		f.EventDetail(), f.Cause.Caption()} {
		if !strings.Contains(text, "our own line") {
			t.Errorf("%q lacks the doubt", text)
		}
	}
}

func TestOwnLine_isDoubtedUnlessAWebsiteBeyondItAnswers(t *testing.T) {
	dark := func(name string, web awa.WebResult) awa.NodeStatus {
		web.Address = name
		return website(silent(name), web)
	}
	good := func(isFar bool) awa.NodeStatus { return website(online("blog"), awa.WebResult{IsFar: isFar}) }
	far, alone := awa.WebResult{IsFar: true}, awa.WebResult{IsFar: true, NoneConnects: true}
	for name, c := range map[string]struct {
		websites []awa.NodeStatus
		want     Cause
	}{
		"the only website":               {[]awa.NodeStatus{dark("shop", far)}, OwnLine},
		"the only website, next door":    {[]awa.NodeStatus{dark("shop", awa.WebResult{})}, NoAnswer},
		"only one next door answers":     {[]awa.NodeStatus{dark("shop", far), good(false)}, OwnLine},
		"another far one answers":        {[]awa.NodeStatus{dark("shop", far), dark("wiki", far), good(true)}, NoAnswer},
		"that answer is from before":     {[]awa.NodeStatus{dark("shop", alone), dark("wiki", alone), good(true)}, OwnLine},
		"its server is watched, and far": {[]awa.NodeStatus{dark("shop", awa.WebResult{IsFar: true, Server: "db1"})}, NoAnswer},
	} {
		st := statusOf(append([]awa.NodeStatus{online("db1")}, c.websites...)...)
		if got := Diagnose(st, now)[0].Cause; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
