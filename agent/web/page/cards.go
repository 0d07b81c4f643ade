package page

import (
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

const (
	// maxCards limits the cards in one section.
	maxCards = 12
	// cardNames limits the node names on a card, in bytes.
	cardNames = 100
)

// cards are the cards of one section.
type cards struct {
	Shown []card
	Rest  string // "and 3 more", or "" if all are shown
}

// card shows one finding.
type card struct {
	report.Finding
	Facts string // the health code, and the names of nodes that the headline calls by their label
	For   string // "4 min", or "" if unknown
	Began moment
}

// newCards returns cards for the first findings, and counts the rest.
func newCards(now time.Time, findings []report.Finding) (all cards) {
	shown := findings[:min(maxCards, len(findings))]
	for _, f := range shown {
		all.Shown = append(all.Shown, newCard(now, f))
	}
	if len(shown) < len(findings) {
		all.Rest = words.More(len(findings) - len(shown))
	}
	return all
}

func newCard(now time.Time, f report.Finding) card {
	var facts []string
	if f.Code != "" {
		facts = append(facts, string(f.Code))
	}
	if f.Label != "" {
		facts = append(facts, words.Names(f.Nodes, cardNames))
	}
	c := card{Finding: f, Facts: strings.Join(facts, " · "), Began: moment{now, f.Since}}
	if !f.Since.IsZero() {
		c.For = awa.Ago(now.Sub(f.Since))
	}
	return c
}

// staleAdvice says what to do if an agent has stopped checking the nodes.
func staleAdvice(agent string) awa.Advice {
	return awa.Advice{Do: "open the page of another agent. To see why " + agent + " has stopped checking, on " + agent +
		" run `journalctl -u awa-agent -e`"}
}
