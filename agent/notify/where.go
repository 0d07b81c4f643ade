package notify

import (
	"fmt"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// whereRoom limits the addresses, and the labels, of whereLine, in bytes.
const whereRoom = 100

// whereLine says where a few dead nodes are: "Address: 10.0.0.3. Labels: rack=r7, role=db." Only a single node gets its
// labels. A host that repeats the node's name is left out.
func whereLine(f diagnosis.Finding) string {
	if !f.IsAboutNodes() || !diagnosis.IsDead(f.Verdict) || len(f.Nodes) > words.Few {
		return ""
	}
	if n := f.Nodes[0]; len(f.Nodes) == 1 && n.Kind() == awa.KindHTTP { // a period would become part of the link
		return strings.TrimSpace(listWithin("Labels", words.Labels(n.Labels)) + " URL: " + n.ShownAddr())
	}
	var hosts []string
	for _, n := range f.Nodes {
		switch {
		case n.Kind() == awa.KindHTTP:
			hosts = append(hosts, n.Name+" "+n.ShownAddr())
		case n.Host == "" || awa.NameKey(n.Host) == n.Key():
		case len(f.Nodes) == 1:
			hosts = append(hosts, n.Host)
		default:
			hosts = append(hosts, n.Name+" "+n.Host)
		}
	}
	if len(f.Nodes) != 1 {
		return listWithin("Addresses", hosts)
	}
	return strings.TrimSpace(listWithin("Address", hosts) + " " + listWithin("Labels", words.Labels(f.Nodes[0].Labels)))
}

// listWithin returns a sentence with the whole parts that fit into whereRoom, and counts the rest. It is "" without parts.
func listWithin(title string, parts []string) string {
	var shown []string
	room := whereRoom
	for _, part := range parts {
		if len(part) <= room {
			shown = append(shown, part)
			room -= len(part) + len(", ")
		}
	}
	switch {
	case len(parts) == 0:
		return ""
	case len(shown) == 0:
		return fmt.Sprintf("%s: %d, too long to show.", title, len(parts))
	case len(shown) < len(parts):
		shown = append(shown, fmt.Sprintf("%d more", len(parts)-len(shown)))
	}
	return title + ": " + strings.Join(shown, ", ") + "."
}
