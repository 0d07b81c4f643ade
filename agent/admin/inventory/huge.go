package inventory

import (
	"fmt"
	"strings"

	"are-we-alive/pkg/awa"
)

const (
	// hugeSize is the size in bytes from which parsing a whole text takes long enough to look at its start first.
	hugeSize = 4 * sampleSize
	// maxEntryLines and maxURLLines are far above the limits of the node list, so that a list can repeat its entries.
	maxEntryLines = 2 * awa.MaxNodes
	maxURLLines   = 2500
)

// refuseHuge returns an error for a huge text that is hopeless from its start, or has far too many entries. Parsing all
// of it would take seconds. It accepts any Ansible inventory, in which a server can take many lines.
func (o Options) refuseHuge(text string) error {
	if len(text) < hugeSize {
		return nil
	}
	start := text[:strings.LastIndexByte(text[:sampleSize], '\n')+1]
	if isAnsibleJSON(text) || isAnsibleYAML(text) || isAnsibleINI(start) {
		return nil
	}
	if start == "" {
		return fmt.Errorf("its first line has more than %d KB; %s", sampleSize>>10, readKinds)
	}
	sample, err := o.parse(start)
	if sample.hopeless() {
		return err
	}
	entries, urls := countEntryLines(text)
	switch {
	case urls > maxURLLines && sample.hasURLRows: // servers can have links
		return fmt.Errorf("it has %d URLs, far more than a cluster can watch: shorten the list", urls)
	case entries > maxEntryLines:
		return fmt.Errorf("it has %d entries, and "+tooMany, entries, awa.MaxNodes)
	}
	return nil
}

// countEntryLines returns how many lines can be an entry, and how many of those have a URL. Comments, a spreadsheet's
// empty rows and the blocked names of a hosts file are not entries.
func countEntryLines(text string) (entries, urls int) {
	for line := range strings.Lines(text) {
		line = strings.TrimLeft(line, " \t,;|\"\n")
		first := line
		if end := strings.IndexAny(line, " \t"); end >= 0 {
			first = line[:end]
		}
		if line == "" || line[0] == '#' || (isIP(first) && isLocalOrBlocked(first)) {
			continue
		}
		entries++
		if strings.Contains(line, "://") {
			urls++
		}
	}
	return entries, urls
}
