package inventory

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
)

// otherAddress matches the titles of columns that look like a server's address, but would stay online when it dies, or
// never answer. In a short table, the cells don't show that.
var otherAddress = regexp.MustCompile(`gateway|^gw|router|switch|hypervisor|esx|` +
	`mask|subnet|dns|bmc|ilo|drac|ipmi|oob|version|firmware`)

// findAddresses adds the columns with unknown titles that have addresses, from left to right, after those whose titles
// say so.
func (h *header) findAddresses(rows []row) {
	hasAddresses := func(column int) bool { return h.hasOwnAddresses(rows, column) }
	meaning := columnIP
	hasNameAndHost := len(h.columns[columnName]) > 0 && len(h.columns[columnHost]) > 0
	if hasNameAndHost || slices.ContainsFunc(h.columns[columnHost], hasAddresses) {
		meaning = columnHost
	}
	for i, title := range h.titles {
		known, _ := columnOf(title)
		if known == "" && !otherAddress.MatchString(titleWord(title)) && hasAddresses(i) {
			h.columns[meaning] = append(h.columns[meaning], i)
		}
	}
}

// hasOwnAddresses reports whether most servers with a value in a column have an address of their own there. Servers
// share the address of a router or a hypervisor.
func (h *header) hasOwnAddresses(rows []row, column int) bool {
	naming := slices.Concat(h.columns[columnName], h.columns[columnHost], h.columns[columnIP])[0]
	servers := map[string]bool{}
	addresses := map[string]bool{}
	for _, r := range rows {
		cell := r.cell(column)
		if cell == "" {
			continue
		}
		servers[cmp.Or(r.cell(naming), cell)] = true
		if found := addressesIn(cell); len(found) > 0 && !isNetwork(found[0]) {
			addresses[found[0]] = true
		}
	}
	return 2*len(addresses) > len(servers)
}

// isNetwork reports whether s is the prefix of a network. Both addresses of a /31 are usable (RFC 3021).
func isNetwork(s string) bool {
	prefix, err := netip.ParsePrefix(s)
	return err == nil && prefix.Addr().BitLen()-prefix.Bits() > 1 && prefix == prefix.Masked()
}
