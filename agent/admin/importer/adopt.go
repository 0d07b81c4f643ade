package importer

import (
	"maps"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// isAddedByHand reports whether n is a node that Options.Adopt can give a source.
func isAddedByHand(n awa.Node) bool {
	return n.ID != 0 && n.Kind() != awa.KindAgent && n.Imported() == ""
}

// adopts reports whether the list becomes the source of n, which it names.
func (p *Plan) adopts(n awa.Node) bool { return p.flags.Adopt && isAddedByHand(n) }

// adoptedRecord returns the record of n as if all of its values had come from the source.
func (p *Plan) adoptedRecord(n awa.Node) importRecord {
	r := recordOf(n)
	r.setGiven(p.source, nil, nil)
	r.Ports = n.TCP()
	r.Ping = n.Kind() == awa.KindPing
	r.Labels = n.Labels
	r.From = n.From()
	r.Options = optionsOf(websiteOf(n))
	return r
}

// repeatsNode reports whether an edit would only record that an export has the values which its node had already. Those
// that were set by hand stay so, unless the user adopts them.
func (p *Plan) repeatsNode(e Edit, old awa.Node) bool {
	if !p.list.IsExport || p.flags.Adopt || old.ID == 0 {
		return false
	}
	fields := maps.Clone(e.Fields)
	delete(fields, awa.KeyImportRecord)
	parsed, err := nodeedit.Parse(e.Action, fields, e.IfChanged)
	return err == nil && !parsed.Changes(old)
}

// adoptionNotes names the nodes that the list adopts, could adopt, or can't.
func (p *Plan) adoptionNotes() (notes []string) {
	note := func(before string, matches func(Step) bool, after string) {
		if names := p.Names(matches); len(names) > 0 {
			notes = append(notes, before+" "+words.SomeNodes(names)+after)
		}
	}
	if !p.flags.Adopt {
		note("you added", func(s Step) bool { return isAddedByHand(s.Node) && s.Server.Name != "" },
			" yourself. To make this list the source of such nodes, add --adopt")
		return notes
	}
	isForeign := func(s Step) bool { return s.What == keepElsewhere || s.isNotOwned }
	note("adopting", func(s Step) bool { return s.isAdopted },
		": ports, labels and options that this list lacks are removed")
	note("not adopting", func(s Step) bool { return s.Node.Kind() == awa.KindAgent && s.Server.Name != "" },
		": a node with an agent has no source")
	note("not adopting", func(s Step) bool { return isForeign(s) && s.Node.Imported() != "" },
		": another list is the source, see awa-agent node list")
	return notes
}
