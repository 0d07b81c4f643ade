package inventory

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// otherAddress matches the titles of columns that look like a server's address, but would stay online when it dies, or
// never answer. In a short table, the cells don't show that.
var otherAddress = regexp.MustCompile(`gateway|^gw|router|switch|hypervisor|esx|` +
	`mask|subnet|dns|bmc|ilo|drac|ipmi|oob|version|firmware`)

// chooseColumns chooses one column for the names and one for the addresses. No other column replaces an empty cell: it
// may have the address of a hypervisor, which stays online while the server is off.
func (h *header) chooseColumns(rows []row) {
	ips := h.columns[columnIP]
	hosts := h.columns[columnHost]
	untitled := h.untitledAddresses(rows)
	if names := h.columns[columnName]; len(names) > 0 {
		h.name = names[0] // the others name something else
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(column int) bool {
			isPlainHost := titleWord(h.titles[column]) == "host"
			return isPlainHost && (len(ips) > 0 || (len(untitled) > 0 && h.isHypervisor(rows, column)))
		})
		h.address = firstColumn(rows, slices.Concat(ips, hosts, untitled))
		return
	}
	h.name = firstColumn(rows, hosts)
	if h.hasOwnAddresses(rows, h.name) {
		untitled = nil
	}
	h.address = firstColumn(rows, slices.Concat(ips, untitled))
	if h.address == noColumn {
		h.address = h.name
		h.name = noColumn
	}
}

// firstColumn returns the first column that has values, or otherwise the first one, or noColumn.
func firstColumn(rows []row, columns []int) int {
	if len(columns) == 0 {
		return noColumn
	}
	hasValues := func(column int) bool { return countValues(rows, column) > 0 }
	return columns[max(0, slices.IndexFunc(columns, hasValues))]
}

// untitledAddresses returns the columns with unknown titles that have addresses, the fullest first.
func (h *header) untitledAddresses(rows []row) (columns []int) {
	for i, title := range h.titles {
		known, _ := columnOf(title)
		if known == "" && !otherAddress.MatchString(titleWord(title)) && h.hasOwnAddresses(rows, i) {
			columns = append(columns, i)
		}
	}
	slices.SortStableFunc(columns, func(a, b int) int { return countValues(rows, b) - countValues(rows, a) })
	return columns
}

// isHypervisor reports whether a column of hosts says where the servers run: they are called virtual machines, or they
// share their hosts.
func (h *header) isHypervisor(rows []row, column int) bool {
	hosts := map[string]bool{}
	for _, r := range rows {
		hosts[r.cell(column)] = true
	}
	delete(hosts, "")
	listsVMs := strings.HasPrefix(titleWord(h.titles[h.name]), "vm")
	return listsVMs || len(hosts) < countValues(rows, column)
}

func countValues(rows []row, column int) (count int) {
	for _, r := range rows {
		if r.cell(column) != "" {
			count++
		}
	}
	return count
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
