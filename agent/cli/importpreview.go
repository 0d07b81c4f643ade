package cli

import (
	"fmt"
	"io"
	"strings"

	"are-we-alive/agent/admin/importer"
	"are-we-alive/agent/admin/inventory"
	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// A preview shows up to maxPreviewRows rows or remarks of a kind. If there are more, it shows sampleRows of each action.
const (
	maxPreviewRows = 100
	sampleRows     = 10
)

// importPreview prints the plan of an import.
type importPreview struct {
	*importer.Plan
	flags *nodeImportCmd
	list  *inventory.List
}

// show prints the preview: the counts, what is left out or doubtful, and the nodes.
func (p importPreview) show(out io.Writer) error {
	printf(out, "Read %s from %s as %s.\n", words.Count(len(p.list.Servers), "server"), p.Source(), p.list.Format)
	printf(out, "Plan: %s, keep %d.\n", p.changesText(), len(p.Steps())-len(p.Edits()))
	skipped := make([]string, len(p.list.Skipped))
	for i, s := range p.list.Skipped {
		skipped[i] = s.String()
	}
	p.showRemarks(out, "Skipped", skipped)
	p.showRemarks(out, "Ignored", p.list.Ignored)
	p.showRemarks(out, "Recognized", p.Recognized())
	p.showRemarks(out, "Note:", p.Notes())
	p.explainPing(out)
	rows := p.sample()
	err := table(out, "Action\tName\tHost\tPort\tLabels", rows, func(s importer.Step) []string {
		note := strings.TrimSpace(labelText(s.Node.Labels)+" "+groupsNote(s.Node)) + fromNote(s.Node)
		return []string{string(s.What), s.Node.Name, s.Node.Host, nodeedit.PortsOf(s.Node), strings.TrimSpace(note)}
	})
	if err != nil || len(rows) == len(p.Steps()) {
		return err
	}
	return printf(out, "Showing %d of %d nodes. To see them all, add --show-all.\n", len(rows), len(p.Steps()))
}

// changesText counts the changes by their action.
func (p importPreview) changesText() string {
	return fmt.Sprintf("add %d, change %d, remove %d",
		p.Count(importer.Add), p.Count(importer.Change), p.Count(importer.Remove))
}

// showRemarks prints a line for each remark, or for a sample of them.
func (p importPreview) showRemarks(out io.Writer, start string, remarks []string) {
	shown := remarks
	if len(remarks) > maxPreviewRows && !p.flags.ShowAll {
		shown = remarks[:sampleRows]
	}
	for _, remark := range shown {
		printf(out, "%s %s.\n", start, remark)
	}
	if len(shown) < len(remarks) {
		printf(out, "%s %d more. To see them all, add --show-all.\n", start, len(remarks)-len(shown))
	}
}

// sample returns the steps that the table shows.
func (p importPreview) sample() (rows []importer.Step) {
	if len(p.Steps()) <= maxPreviewRows || p.flags.ShowAll {
		return p.Steps()
	}
	seen := map[importer.Action]int{}
	for _, s := range p.Steps() {
		seen[s.What]++
		most := sampleRows
		if s.What == importer.Remove { // these deserve a closer look
			most = maxPreviewRows
		}
		if seen[s.What] <= most {
			rows = append(rows, s)
		}
	}
	return rows
}

// explainPing says why ports are not used: because of --ping, or because nodes are ping nodes already.
func (p importPreview) explainPing(out io.Writer) {
	withPorts := len(p.Names(func(s importer.Step) bool { return s.Server.Ports != nil }))
	kept := len(p.Names(func(s importer.Step) bool { return s.IsImported() && s.Node.Kind() == awa.KindPing }))
	switch {
	case p.flags.Ping && withPorts > 0:
		printf(out, "Ignored the ports of %s: ping uses none.\n", words.Count(withPorts, "server"))
	case !p.flags.Ping && kept > 0:
		printf(out, "Keeping %s. To watch ports instead, add --port %s.\n", words.Count(kept, "ping node"),
			nodeedit.DefaultTCPPort)
	}
}
