package setup

import (
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An agent lists itself as its configuration says. A reinstalled server has lost that file, so join restores the
// settings from the node that the server is about to take over.

// namesakeAmong returns the node that has this server's name and is meant for an agent, or the zero Node.
func (s *Server) namesakeAmong(nodes []awa.Node) awa.Node {
	key := awa.NameKey(s.nodeName())
	i := slices.IndexFunc(nodes, func(n awa.Node) bool { return n.Key() == key && n.Kind() == awa.KindAgent })
	if i < 0 {
		return awa.Node{}
	}
	return nodes[i]
}

// restoreSettings makes write add the labels and outbound_only of this server's earlier node. Flags and an existing
// configuration win. A server that still has its key was not reinstalled, so its configuration is complete.
func (s *Server) restoreSettings(old awa.Node) error {
	if s.keys != nil {
		return nil
	}
	if old.IsOutboundOnly() && !s.isOutboundOnly && !s.file.Has(awa.KeyOutboundOnly) && !s.isHostSet {
		s.Printf(s.Out, "Kept %s outbound-only, as on the node list\n", old.Name)
		if err := s.SetOutboundOnly(); err != nil {
			return err
		}
	}
	kept := maps.Clone(old.Labels)
	maps.DeleteFunc(kept, func(key, _ string) bool { return !old.LabelConfigured(key) || s.labels[key] != "" })
	if len(kept) == 0 || s.file.Has("labels") || s.file.Has("label") {
		return nil
	}
	s.Printf(s.Out, "Kept the labels of %s: %s\n", old.Name, diagnosis.LabelsText(kept))
	maps.Copy(kept, s.labels)
	return s.SetLabels(kept)
}
