package main

import (
	"slices"
	"strings"
)

// This file has the marks by which a check of an existing host tells Icinga, or its own next run, about the node. They
// stand before the sentence, where nothing that a user typed can imitate them:
//
//	AWA CRITICAL - [planned] [outbound-only] shop offline, maintenance until 19:00
const (
	// plannedMark asks Icinga to hold back the host's notifications. awa-existing-hosts.conf expects it first.
	plannedMark = "[planned]"
	// outboundMark tells the next check not to trust a ping, even if it can't ask the agents.
	outboundMark = "[outbound-only]"
)

// outboundValue is outboundMark in the performance data, for --last-perfdata.
const outboundValue = "outbound=1"

// marks returns the text that precedes the sentence.
func (s hostStatus) marks() (text string) {
	if s.isHeld {
		text += plannedMark + " "
	}
	if s.isOutbound {
		text += outboundMark + " "
	}
	return text
}

// plannedValue returns the performance value that shows planned work.
func (s hostStatus) plannedValue() string {
	if s.isPlanned {
		return "planned=1"
	}
	return "planned=0"
}

// markValues returns the marks as performance data.
func (s hostStatus) markValues() string {
	if s.isOutbound {
		return s.plannedValue() + " " + outboundValue
	}
	return s.plannedValue()
}

// hasOutboundMark reports whether the output or the performance data of a host check say that its node is outbound-only.
func hasOutboundMark(output, perfdata string) bool {
	_, text, _ := strings.Cut(output, " - ")
	text = strings.TrimPrefix(text, plannedMark+" ")
	return strings.HasPrefix(text, outboundMark) || slices.Contains(strings.Fields(perfdata), outboundValue)
}
