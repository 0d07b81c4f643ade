package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// A preview shows up to maxPreviewRows rows or remarks of a kind. If there are more, it shows sampleRows of each action.
const (
	maxPreviewRows = 100
	sampleRows     = 10
)

// show prints the preview: the counts, what is left out or doubtful, and the nodes.
func (p *importPlan) show(out io.Writer) error {
	printf(out, "Read %s from %s as %s.\n", words.Count(len(p.list.Servers), "server"), p.source.name, p.list.Format)
	printf(out, "Plan: %s, keep %d.\n", p.changesText(), len(p.steps)-len(p.edits()))
	skipped := make([]string, len(p.list.Skipped))
	for i, s := range p.list.Skipped {
		skipped[i] = s.String()
	}
	p.showRemarks(out, "Skipped", skipped)
	p.showRemarks(out, "Ignored", p.list.Ignored)
	p.showRemarks(out, "Recognized", p.known.recognized)
	notes := slices.Concat(p.notes, p.list.Notes, p.known.leftOutNotes(), p.pruneNotes(), p.addressNotes(), p.groupNotes())
	p.showRemarks(out, "Note:", append(notes, p.known.apart...))
	p.explainPing(out)
	rows := p.sample()
	err := table(out, "Action\tName\tHost\tPort\tLabels", rows, func(s importStep) []string {
		note := strings.TrimSpace(labelText(s.node.Labels)+" "+groupsNote(s.node)) + fromNote(s.node)
		return []string{string(s.what), s.node.Name, s.node.Host, nodeedit.PortsOf(s.node), strings.TrimSpace(note)}
	})
	if err != nil || len(rows) == len(p.steps) {
		return err
	}
	return printf(out, "Showing %d of %d nodes. To see them all, add --show-all.\n", len(rows), len(p.steps))
}

// changesText counts the changes by their action.
func (p *importPlan) changesText() string {
	return fmt.Sprintf("add %d, change %d, remove %d", p.count(importAdd), p.count(importChange), p.count(importRemove))
}

// showRemarks prints a line for each remark, or for a sample of them.
func (p *importPlan) showRemarks(out io.Writer, start string, remarks []string) {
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
func (p *importPlan) sample() (rows []importStep) {
	if len(p.steps) <= maxPreviewRows || p.flags.ShowAll {
		return p.steps
	}
	seen := map[importAction]int{}
	for _, s := range p.steps {
		seen[s.what]++
		most := sampleRows
		if s.what == importRemove { // these deserve a closer look
			most = maxPreviewRows
		}
		if seen[s.what] <= most {
			rows = append(rows, s)
		}
	}
	return rows
}

// pruneNotes says why --prune keeps nodes that the list seems to lack.
func (p *importPlan) pruneNotes() []string {
	unknown := p.unknownSkipped()
	if unknown == nil || p.count(keepSkipped) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("--prune removes nothing, because the skipped line %d could be any node", unknown.Line)}
}

// addressNotes names the nodes that are not watched where the list, or its author, expects it.
func (p *importPlan) addressNotes() (notes []string) {
	elsewhere := p.names(func(s importStep) bool {
		return s.what == keepElsewhere && !strings.EqualFold(s.node.Host, s.server.Host)
	})
	if len(elsewhere) > 0 {
		notes = append(notes, "left out "+words.SomeNodes(elsewhere)+": the node list has the same name at another address")
	}
	keptPorts := p.names(func(s importStep) bool {
		hasOwnPorts := s.node.Kind() == awa.KindTCP && !slices.Equal(s.node.TCP(), p.defaultPorts)
		return s.isImported() && s.server.Ports == nil && hasOwnPorts
	})
	if len(keptPorts) > 0 {
		notes = append(notes, fmt.Sprintf("keeping the ports of %s, for which this list names none. To reset them, "+
			"add --port %s", words.SomeNodes(keptPorts), nodeedit.DefaultTCPPort))
	}
	return append(notes, p.sharedAddresses()...)
}

// sharedAddresses describes each address and port that several servers have. Often a column means their hypervisor.
func (p *importPlan) sharedAddresses() (notes []string) {
	var addrs []string
	sharing := map[string][]string{}
	for _, s := range p.steps {
		if !s.isImported() {
			continue
		}
		addr := fmt.Sprintf("%s (%s)", strings.ToLower(s.node.Host), nodeedit.PortsOf(s.node))
		sharing[addr] = append(sharing[addr], s.node.Name)
		if len(sharing[addr]) == 2 {
			addrs = append(addrs, addr)
		}
	}
	for _, addr := range addrs {
		notes = append(notes, fmt.Sprintf("%s share the address and port %s, so they always have the same status",
			words.Some(sharing[addr]), addr))
	}
	return notes
}

// groupNotes names the nodes that some of their groups won't select.
func (p *importPlan) groupNotes() (notes []string) {
	var overfull, unchanged []string
	leftOut := 0
	for _, s := range p.steps {
		if s.what == keepElsewhere {
			lacks := func(group string) bool { return !s.node.HasLabel(awa.LabelGroup, group) }
			if slices.ContainsFunc(s.server.Groups, lacks) {
				unchanged = append(unchanged, s.node.Name)
			}
			continue
		}
		if _, rest := awa.FitGroups(s.server.Groups); len(rest) > 0 {
			overfull = append(overfull, s.node.Name)
			leftOut += len(rest)
		}
	}
	if len(overfull) > 0 {
		notes = append(notes, fmt.Sprintf("left out %s of %s: they are too many, too long or invalid",
			words.Count(leftOut, "group"), words.SomeNodes(overfull)))
	}
	if len(unchanged) > 0 {
		notes = append(notes, "left out groups of "+words.SomeNodes(unchanged)+
			": an import doesn't change nodes that are not from this list")
	}
	return notes
}

// explainPing says why ports are not used: because of --ping, or because nodes are ping nodes already.
func (p *importPlan) explainPing(out io.Writer) {
	withPorts := len(p.names(func(s importStep) bool { return s.server.Ports != nil }))
	kept := len(p.names(func(s importStep) bool { return s.isImported() && s.node.Kind() == awa.KindPing }))
	switch {
	case p.flags.Ping && withPorts > 0:
		printf(out, "Ignored the ports of %s: ping uses none.\n", words.Count(withPorts, "server"))
	case !p.flags.Ping && kept > 0:
		printf(out, "Keeping %s. To watch ports instead, add --port %s.\n", words.Count(kept, "ping node"),
			nodeedit.DefaultTCPPort)
	}
}
