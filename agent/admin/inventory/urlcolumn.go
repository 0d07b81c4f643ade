package inventory

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/agent/weburl"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

var (
	// linkTitle matches the titles of columns whose URLs are about a server, and stay online when it dies.
	linkTitle = regexp.MustCompile(`bmc|idrac|ipmi|kvm|console|manage([^d]|$)|mgmt|` +
		`document|wiki|runbook|ticket|comment|dashboard|grafana|cmdb|netbox`)
	// shortLinkTitle is like linkTitle, for words that are also parts of others, such as "pilot" and "doctor".
	shortLinkTitle = regexp.MustCompile(`(?i)(^|[^a-z])(ilom?|drac|oobm?|doc|note)s?(url|link|addr|[^a-z]|$)`)
	// websiteTitle matches the titles which say that a column has websites.
	websiteTitle = regexp.MustCompile(`^(web(site|seite|page|address|adresse)|homepage|url)(s|url)?$`)
	// serverTitle matches the titles which say that the rows are servers.
	serverTitle = regexp.MustCompile(`^(server|device|computer|machine|vm|node)(s|name)?$`)
	// likeHost matches a dot or a colon within a word. Titles such as "Kd.-Nr." and "label:team" have none.
	likeHost = regexp.MustCompile(`\w\.\w|:[\d/]`)
)

// guessURLColumn returns the only column of URLs in a table without the title "url". It returns noColumn if there is
// none, or if the rows look like servers: a link stays online when its server dies.
func (h *header) guessURLColumn(rows []row) int {
	columns := h.urlColumns(rows)
	if len(columns) > 1 { // other monitors name a website after its URL
		columns = slices.DeleteFunc(columns, func(column int) bool { return strings.HasSuffix(h.words[column], columnName) })
	}
	if len(columns) != 1 || h.titled(titleURL) != noColumn || h.looksLikeServers(rows, columns[0]) {
		return noColumn
	}
	return columns[0]
}

// urlColumns returns the columns in which most values are URLs, unless their titles give them another meaning. A column
// of addresses needs no guess, because it can have both servers and websites.
func (h *header) urlColumns(rows []row) (columns []int) {
	for i, title := range h.titles {
		meaning, _ := columnOf(title)
		isAddresses := meaning == columnHost || meaning == columnIP
		isText := strings.HasPrefix(meaning, LabelTitle) || h.words[i] == titleContains
		if isAddresses || isText || linkTitle.MatchString(h.words[i]) || shortLinkTitle.MatchString(title) {
			continue
		}
		if 2*countURLs(rows, i) > countValues(rows, i) {
			columns = append(columns, i)
		}
	}
	return columns
}

func countURLs(rows []row, column int) (count int) {
	for _, r := range rows {
		if webURL.MatchString(r.text(column)) {
			count++
		}
	}
	return count
}

// looksLikeServers reports whether the rows are servers, to which the column urls adds links.
func (h *header) looksLikeServers(rows []row, urls int) bool {
	isServer := func(r row) bool { return h.hasPort(r) || netBoxLink.MatchString(r.cell(urls)) }
	if slices.ContainsFunc(h.words[:urls], serverTitle.MatchString) || slices.ContainsFunc(rows, isServer) {
		return true
	}
	for column := range h.titles {
		if h.words[column] != titleConnect && namesOtherHosts(rows, column, urls) {
			return true
		}
	}
	return h.withURLColumn(urls).addressReader(rows).hasAddresses()
}

// namesOtherHosts reports whether at least half of the rows have a full DNS name of their own in a column, which is not
// the domain of their URL. Many websites share the name of a hosting firm, and a few are called Node.js.
func namesOtherHosts(rows []row, column, urls int) bool {
	others := map[string]bool{}
	for _, r := range rows {
		name := strings.ToLower(r.cell(column))
		if !looksLikeFullName(name) || isIP(name) {
			continue
		}
		host, _, _ := weburl.Normalize(awa.Website{URL: r.text(urls)}).Target()
		if !strings.HasSuffix("."+strings.ToLower(host), "."+strings.TrimPrefix(name, "www.")) {
			others[name] = true
		}
	}
	return 2*len(others) >= len(rows)
}

// checkSchemes returns an error for a table of websites whose URLs lack their scheme. Its names would become servers.
func (h *header) checkSchemes(rows []row) error {
	if hasURLs(rows, h.titled(titleURL)) {
		return nil
	}
	for column, word := range h.words {
		if !websiteTitle.MatchString(word) {
			continue
		}
		first := slices.IndexFunc(rows, func(r row) bool { return lacksScheme(r.cell(column)) })
		sites := withSchemes(rows, column)
		if first >= 0 && 2*countURLs(sites, column) > len(rows) && !h.looksLikeServers(sites, column) {
			return fmt.Errorf(`line %d: the column %q has websites without https:// or http://: write them like `+
				`https://www.example.com, or call the column "notes" if the rows are servers`,
				rows[first].line, words.Clip(h.titles[column]))
		}
	}
	return nil
}

// lacksScheme reports whether a cell is a full DNS name, perhaps with a port and a path.
func lacksScheme(cell string) bool {
	server, _, _ := strings.Cut(cell, "/")
	host, _, _ := strings.Cut(server, ":")
	return looksLikeFullName(weburl.ASCIIHost(host)) && !isIP(host)
}

// withSchemes returns a copy of rows in which the full DNS names in a column are URLs.
func withSchemes(rows []row, column int) []row {
	rows = slices.Clone(rows)
	for i, r := range rows {
		if lacksScheme(r.cell(column)) {
			rows[i].cells = slices.Clone(r.cells)
			rows[i].cells[column] = "https://" + r.cell(column)
		}
	}
	return rows
}

// withURLColumn returns a header in which a column has the title "url".
func (h *header) withURLColumn(column int) *header {
	titles := slices.Clone(h.titles)
	titles[column] = titleURL
	return newHeader(titles)
}

// isHeaderOfWebsites reports whether r, the row above the first URL, is a header with unknown titles.
func (r row) isHeaderOfWebsites(above, below []row) bool {
	isValue := func(cell string) bool { return likeHost.MatchString(cell) || isPorts(cell) }
	areWords := len(r.cells) > 1 && r.cells[0] != r.cells[1] && !slices.ContainsFunc(r.cells, isValue)
	isListTitle := len(above) == 0 && listTitle.MatchString(r.cells[0]) // any other single word is a server
	return (areWords || isListTitle) && newHeader(r.cells).guessURLColumn(below) != noColumn
}
