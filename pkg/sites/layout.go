package sites

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
)

// Layout is how people see the agents of a matrix: site by site, and without the domain that all of them share.
type Layout struct {
	Sites  []Site // those with a living agent
	All    []Site // Sites, and between them those that are offline
	Domain string // ".example.net", or "" if the names have none in common
}

// Site is the agents of a matrix that are at one site.
type Site struct {
	Name   string // "" for the agents without a site
	Agents []Agent
	// Offline is the number of its selected agents if all of them are offline, and otherwise 0. Agents is then empty.
	Offline int
}

// Agent is an agent of a matrix.
type Agent struct {
	Name, ShortName string
	Index           int // in the argument of Pool.Layout
}

// Title returns the site's name for a heading.
func (s Site) Title() string { return cmp.Or(s.Name, "no site") }

// Size returns the number of agents that the site stands for in a matrix.
func (s Site) Size() int { return len(s.Agents) + s.Offline }

// Layout groups the named agents by site. Within a site, they keep their order. It keeps the sites that have none of
// them, but an agent from AddOffline.
func (p *Pool) Layout(agents []string) Layout {
	l := Layout{Domain: commonDomain(agents)}
	all := make([]Site, len(p.sites))
	for i, name := range agents {
		at := p.ends[name].site
		all[at].Agents = append(all[at].Agents, Agent{Name: name, ShortName: strings.TrimSuffix(name, l.Domain), Index: i})
	}
	for at, site := range all {
		site.Name = p.sites[at]
		if len(site.Agents) > 0 {
			l.Sites = append(l.Sites, site)
		} else {
			site.Offline = p.offline[at]
		}
		if site.Size() > 0 {
			l.All = append(l.All, site)
		}
	}
	return l
}

// Agents returns the agents of all sites, in the order of the rows and columns.
func (l Layout) Agents() (all []Agent) {
	for _, site := range l.Sites {
		all = append(all, site.Agents...)
	}
	return all
}

// commonDomain returns the longest ending that starts with a dot and that all names have. An IP address has no domain.
func commonDomain(names []string) string {
	if len(names) == 0 {
		return ""
	}
	first := names[0]
	if _, err := netip.ParseAddr(first); err == nil {
		return ""
	}
	for i := 1; i < len(first); i++ {
		lacksEnding := func(name string) bool { return !strings.HasSuffix(name, first[i:]) }
		if first[i] == '.' && !slices.ContainsFunc(names, lacksEnding) {
			return first[i:]
		}
	}
	return ""
}
