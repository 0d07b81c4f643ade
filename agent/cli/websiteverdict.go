package cli

import (
	"context"
	"io"
	"slices"
	"time"

	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

const (
	// firstVerdictWait limits how long node add waits for a website's verdict. A hung website takes 10 s, and the agents
	// may have to wait for their turn.
	firstVerdictWait = 30 * time.Second
	// firstVerdictEvery is the pause between two questions for it.
	firstVerdictEvery = 500 * time.Millisecond
)

// printFirstVerdict waits until the agents have judged a new website, and prints the result.
func (f askFlags) printFirstVerdict(ctx context.Context, w io.Writer, site awa.Node) {
	ctx, cancel := context.WithTimeout(ctx, firstVerdictWait)
	defer cancel()
	askForSite := func(ctx context.Context, client *api.Client, addr string) (awa.ClusterStatus, error) {
		return client.ClusterStatus(ctx, addr, false, site.Name)
	}
	isJudged := func(n awa.NodeStatus) bool {
		return n.Node.ID == site.ID && (n.Verdict != awa.Unjudged || n.NotChecked())
	}
	for {
		status, _ := ask(ctx, f, awa.RoleCheck, askForSite) // the edit has succeeded regardless
		if i := slices.IndexFunc(status.Nodes, isJudged); i >= 0 {
			printVerdict(w, status.Nodes[i], diagnosis.DiagnosePart(status, time.Now()))
			return
		}
		if backoff.Wait(ctx, firstVerdictEvery) != nil {
			term.Printf(w, "%s has no status yet. To see it later, run: %s\n", site.Name, advised("check_awa --node "+site.Name))
			return
		}
	}
}

// printVerdict prints a website's answer, and the findings about it.
func printVerdict(w io.Writer, n awa.NodeStatus, findings []diagnosis.Finding) {
	name := n.Node.Name
	switch {
	case n.Verdict != awa.Online:
	case n.Web == nil:
		term.Printf(w, "%s is online.\n", name)
	default:
		term.Printf(w, "%s is online: it answers with status %d in %s.\n", name, n.Web.Status,
			words.Latency(n.Web.ResponseTime()))
	}
	for _, f := range findings {
		if !slices.ContainsFunc(f.Nodes, func(about awa.Node) bool { return about.ID == n.Node.ID }) {
			continue
		}
		term.Printf(w, "%s.\n", f.Line())
		if advice := f.Advice().String(); advice != "" {
			term.Printf(w, "%s\n", advice)
		}
	}
	if n.Verdict != awa.Online || n.Web == nil || n.Web.RedirectsTo == "" { // the cause of a failure names the host
		return
	}
	term.Printf(w, "%s redirects to %s.\n", name, n.Web.RedirectsTo)
	if websiteOf(n.Node).Contains == "" {
		term.Printf(w, "A login page also counts as online, so require a text of the real page:\n  %s\n",
			advised("awa-agent node set "+name+" --contains TEXT"))
	}
}
