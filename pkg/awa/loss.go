package awa

import (
	"cmp"
	"fmt"
)

// MaxLossyPaths is the most paths in a Loss.
const MaxLossyPaths = 32

// Loss is the packet loss of a node in the last ten minutes. A node whose loss is not measured has no Loss.
type Loss struct {
	// Percent is the share of lost packets in the worse direction, over all paths of the node.
	Percent float64 `json:"percent"`
	// Link is set while the node loses packets on most of its paths, so that its own link is to blame.
	Link *LossyLink `json:"link,omitempty"`
	// Paths are the single paths on which packets to the node get lost while neither end's link is to blame, the worst
	// first. MorePaths counts those beyond MaxLossyPaths.
	Paths     []LossyPath `json:"paths,omitempty"`
	MorePaths int         `json:"more_paths,omitempty"`
}

// LossyLink is the evidence that a node's own link loses packets.
type LossyLink struct {
	// SeenBy is how many of the paths to or from other agents lose packets, and Of is how many are measured.
	SeenBy int `json:"seen_by"`
	Of     int `json:"of"`
	// Since is when the link was first blamed, in Unix seconds. 0 means unknown.
	Since int64 `json:"since,omitempty"`
}

// LossyPath is a path on which an agent's packets to a node get lost.
type LossyPath struct {
	From    string  `json:"from"` // name of the agent
	Percent float64 `json:"percent"`
	Since   int64   `json:"since,omitempty"` // as in LossyLink
	// Reversed is set if the packets get lost on their way to From. Only a status of named nodes has such paths.
	Reversed bool `json:"reversed,omitempty"`
}

// IsLossy reports whether the node's link or one of its paths is blamed for losing packets.
func (l *Loss) IsLossy() bool { return l != nil && (l.Link != nil || len(l.Paths) > 0) }

func (l *Loss) check() error {
	if l == nil {
		return nil
	}
	return cmp.Or(
		checkPercent("the percent of loss", l.Percent),
		l.Link.check(),
		checkRange("the size of paths", len(l.Paths), MaxLossyPaths),
		checkEach("paths", l.Paths, LossyPath.check),
		checkRange("more_paths", l.MorePaths, MaxRead),
	)
}

func (l *LossyLink) check() error {
	if l == nil {
		return nil
	}
	return cmp.Or(
		checkRange("the number of measured paths", l.Of, MaxRead),
		checkRange("the seen_by of link", l.SeenBy, l.Of),
		checkRange("the since of link", l.Since, MaxUnix),
	)
}

func (p LossyPath) check() error {
	return cmp.Or(checkNameIn("from", p.From, false), checkPercent("percent", p.Percent), checkRange("since", p.Since, MaxUnix))
}

func checkPercent(field string, percent float64) error {
	if percent >= 0 && percent <= 100 {
		return nil
	}
	return fmt.Errorf("%s is %v: it must be from 0 to 100", field, percent)
}
