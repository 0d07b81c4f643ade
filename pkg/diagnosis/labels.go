package diagnosis

import (
	"cmp"
	"maps"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// CommonLabel returns a label that exactly these nodes of a list have, such as "rack=r7", or "". With it, a dead rack
// is one failure. It needs a few nodes, and ignores a label that the whole list has.
func CommonLabel(nodes []awa.Node, list []awa.NodeStatus) string {
	return (&labelCounter{list: list}).common(nodes)
}

// labelCounter counts the labels of a list when they are first needed.
type labelCounter struct {
	list   []awa.NodeStatus
	counts map[label]int
}

type label struct{ key, value string }

func (c *labelCounter) common(nodes []awa.Node) string {
	if len(nodes) < words.Few || len(nodes) >= len(c.list) {
		return ""
	}
	for _, key := range slices.Sorted(maps.Keys(nodes[0].Labels)) {
		value := nodes[0].Labels[key]
		lacks := func(n awa.Node) bool { return n.Labels[key] != value }
		if !slices.ContainsFunc(nodes, lacks) && c.count(label{key, value}) == len(nodes) {
			return key + "=" + value
		}
	}
	return ""
}

func (c *labelCounter) count(l label) int {
	if c.counts == nil {
		c.counts = map[label]int{}
		for i := range c.list {
			n := &c.list[i].Node
			for key, value := range n.Labels {
				c.counts[label{key, value}]++
			}
			for _, group := range n.Groups() { // --label selects by these too
				if group != n.Labels[awa.LabelGroup] {
					c.counts[label{awa.LabelGroup, group}]++
				}
			}
		}
	}
	return c.counts[l]
}

// split takes the labels out of a group whose nodes are all in it, so that a dead rack keeps its name when another server
// dies. Each must have a quarter of the group at least, or a large outage would fall into many pieces.
func (c *labelCounter) split(same []*Finding) (parts [][]*Finding) {
	isOneOutage := same[0].CutOff != "" || len(same) >= len(c.list)
	if isOneOutage || same[0].Cause.involvesOthers() {
		return [][]*Finding{same}
	}
	least := max(words.Few, len(same)/4)
	for len(same) > least {
		l, size := c.largestWithin(same)
		if size < least || size == len(same) {
			break
		}
		var part, rest []*Finding
		for _, f := range same {
			if f.Nodes[0].HasLabels(map[string]string{l.key: l.value}) {
				part = append(part, f)
			} else {
				rest = append(rest, f)
			}
		}
		parts = append(parts, part)
		same = rest
	}
	return append(parts, same)
}

// involvesOthers reports whether the fault may lie with the observer or another node, so that the labels of the
// subjects don't divide it.
func (c Cause) involvesOthers() bool {
	return slices.Contains([]Cause{Unresolved, NoNameServer, OutboundBlocked, OwnKeyWrong, OwnKeyMissing, NotAsked,
		CantPing, ClockDiffers, LossyPath, OwnLine}, c)
}

// largestWithin returns the label with the most nodes that only the subjects of some findings have.
func (c *labelCounter) largestWithin(findings []*Finding) (largest label, size int) {
	counts := map[label]int{}
	for _, f := range findings {
		for key, value := range f.Nodes[0].Labels {
			counts[label{key, value}]++
		}
	}
	for l, n := range counts {
		isBetter := cmp.Or(cmp.Compare(n, size), cmp.Compare(largest.key, l.key), cmp.Compare(largest.value, l.value)) > 0
		if isBetter && c.count(l) == n {
			largest, size = l, n
		}
	}
	return largest, size
}
