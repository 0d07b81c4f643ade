package sim

import (
	"context"
	"net"
	"slices"
	"time"
)

// The budget of an agent at the name server.
const (
	queriesPerSecond = 10
	queriesPerLookup = 2 // A and AAAA
	// refreshesPerMinute allows a known name one lookup in each check while its server may have moved.
	refreshesPerMinute = 15
)

// NameQueries is a key of Judge.Counts.
const NameQueries = "name queries"

// lookup is a pair of queries.
type lookup struct {
	host      string
	at        time.Time
	isRefresh bool
}

// lookUp asks the name server.
func (p *process) lookUp(ctx context.Context, host string) ([]string, error) {
	l := lookup{host: host, at: time.Now(), isRefresh: len(p.names.Remembered(host)) > 0}
	l.isRefresh = l.isRefresh && l.at.After(p.started) // an agent looks up all names when it starts
	p.w.observe(func(j *Judge) { j.countLookup(p, l) })
	m := p.w.now()
	if m.dnsIsDown || m.of(p.w.byHost[host]).hasDeadDomain || p.state().hasDeadResolver || !p.state().linked {
		pause(ctx, 5*time.Second)
		return nil, &net.DNSError{Err: "i/o timeout", Name: host, IsTimeout: true}
	}
	ip := p.w.byHost[host].ip
	p.server.disk.rememberName(host, ip)
	return []string{ip}, nil
}

// countLookup checks that an agent keeps to its budget.
func (j *Judge) countLookup(p *process, l lookup) {
	j.Counts[NameQueries] += queriesPerLookup
	p.lookups = slices.DeleteFunc(append(p.lookups, l), func(e lookup) bool { return l.at.Sub(e.at) >= time.Minute })
	queries := 0
	refreshes := 0
	for _, e := range p.lookups {
		if l.at.Sub(e.at) < time.Second && e.isRefresh {
			queries += queriesPerLookup
		}
		if e.host == l.host && e.isRefresh {
			refreshes++
		}
	}
	if queries > queriesPerSecond {
		j.lapse("%s repeated %d name queries in a second, want at most %d", p.server.name, queries, queriesPerSecond)
	}
	if refreshes > refreshesPerMinute {
		j.lapse("%s looked %s up %d times in a minute, want at most %d", p.server.name, l.host, refreshes,
			refreshesPerMinute)
	}
}
