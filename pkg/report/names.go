package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/pkg/awa"
)

// nodeName is a node's name as it is in a text.
func nodeName(name string) string { return cmp.Or(clip(plain(name), awa.MaxName), "?") }

// namesText names nodes in about room bytes: "n1-n9, n12 and 7 more".
func namesText(nodes []awa.NodeStatus, room int) string { return joinNames(namesOf(nodes), room) }

// joinNames is namesText for names.
func joinNames(names []string, room int) string { return listText(fitNames(names, room)) }

func namesOf(nodes []awa.NodeStatus) []string {
	return each(nodes, func(n awa.NodeStatus) string { return n.Node.Name })
}

// listText joins the parts of a list, and says how many more there are.
func listText(parts []string, more int) string {
	if more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(parts, ", "), more)
	}
	return strings.Join(parts, ", ")
}

// fitNames lists the names that fit into room bytes, at least one, in natural order, and counts the rest. Three or more
// consecutively numbered names become a span: "n1-n9".
func fitNames(names []string, room int) (spans []string, more int) {
	rest := slices.SortedFunc(slices.Values(names), CompareNames)
	for len(rest) > 0 {
		n := 1
		for n < len(rest) && rest[n] == nextName(rest[n-1]) {
			n++
		}
		span := nodeName(rest[0])
		switch {
		case n < 3:
			n = 1
		case strings.Contains(span, "-"):
			span += " to " + nodeName(rest[n-1])
		default:
			span += "-" + nodeName(rest[n-1])
		}
		if len(spans) > 0 && len(listText(append(spans, span), len(rest)-n)) > room {
			break
		}
		spans, rest = append(spans, span), rest[n:]
	}
	return spans, len(rest)
}

// nextName returns the name with the next number, such as n10 for n09. It returns "" if name doesn't end in a number.
func nextName(name string) string {
	stem := strings.TrimRight(name, "0123456789")
	number, err := strconv.ParseUint(name[len(stem):], 10, 63)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s%0*d", stem, len(name)-len(stem), number+1)
}

// labelOf returns a label that exactly these nodes have, or "". With it, a dead rack is reported as one failure.
// A label of all selected nodes says nothing. If nodes were selected by name, the other nodes' labels are unknown.
func (r Result) labelOf(nodes []awa.NodeStatus) string {
	if r.named || len(nodes) < few || len(nodes) >= len(r.Status.Nodes) {
		return ""
	}
	labels := nodes[0].Node.Labels
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		label := Label{key, labels[key]}
		if count(nodes, label.isOn) == len(nodes) && count(r.all, label.isOn) == len(nodes) {
			return clip(plain(label.String()), maxWhy)
		}
	}
	return ""
}

// CompareNames compares names as a person sorts them: web2 before web10, without regard
// to case.
func CompareNames(a, b string) int {
	x, y := awa.NameKey(a), awa.NameKey(b)
	for x != "" && y != "" {
		m, n := digits(x), digits(y)
		if m == 0 || n == 0 {
			if x[0] != y[0] {
				return cmp.Compare(x[0], y[0])
			}
			x, y = x[1:], y[1:]
			continue
		}
		p, q := strings.TrimLeft(x[:m], "0"), strings.TrimLeft(y[:n], "0")
		if c := cmp.Or(cmp.Compare(len(p), len(q)), cmp.Compare(p, q)); c != 0 {
			return c
		}
		x, y = x[m:], y[n:]
	}
	return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(a, b))
}

// digits is how many digits a text begins with.
func digits(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }
