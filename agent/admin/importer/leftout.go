package importer

import (
	"reflect"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// LeavesOut reports whether the node list will still differ from the list after the import. The notes and the skipped
// entries say why.
func (p *Plan) LeavesOut() bool {
	return len(p.list.Skipped)+len(p.list.LeftOut)+len(p.skippedForWebsites)+len(p.leftOutNotes()) > 0
}

// leftOutNotes names the entries, and the parts of entries, that the plan doesn't apply.
func (p *Plan) leftOutNotes() []string {
	return slices.Concat(p.known.leftOutNotes(), p.otherAddressNotes(), p.groupNotes(), p.optionNotes(), p.labelNotes())
}

// otherAddressNotes names the nodes that don't get the address of the list.
func (p *Plan) otherAddressNotes() []string {
	names := p.Names(func(s Step) bool { return s.What == keepElsewhere && !s.isAtListedAddress() })
	if len(names) == 0 {
		return nil
	}
	return []string{"left out " + words.SomeNodes(names) + ": the node list has the same name at another address"}
}

// optionNotes names the nodes that don't get the ports or options of the list.
func (p *Plan) optionNotes() []string {
	names := p.Names(p.leavesOutOptions)
	if len(names) == 0 {
		return nil
	}
	return []string{"left out ports or options of " + words.SomeNodes(names) +
		": an import doesn't change nodes that are not from this list"}
}

// leavesOutOptions reports whether s keeps a node from elsewhere that has the listed address, but is watched in another
// way. Only an export has all options, so in any other list an empty cell doesn't count.
func (p *Plan) leavesOutOptions(s Step) bool {
	if s.What != keepElsewhere || !s.isAtListedAddress() {
		return false
	}
	for key, value := range s.Server.From {
		if s.Node.From()[key] != value {
			return true
		}
	}
	if s.Server.Website == nil {
		hasOtherPorts := s.Server.Ports != nil && !slices.Equal(s.Server.Ports, s.Node.TCP())
		return hasOtherPorts || (s.Server.Ping && s.Node.Kind() != awa.KindPing)
	}
	listed := *s.Server.Website
	if !p.list.IsExport {
		listed = importRecord{}.withOptionsByHand(listed, s.Node)
	}
	return !reflect.DeepEqual(optionsOf(listed), optionsOf(websiteOf(s.Node)))
}
