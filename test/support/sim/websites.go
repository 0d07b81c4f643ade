package sim

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/resolve"
)

// Websites, which answer plain HTTP over pipes.

// Reply is what a website does with a request.
type Reply string

// The replies of a website.
const (
	Replies200   Reply = ""
	Replies503   Reply = "503"
	Replies403   Reply = "403"
	Replies429   Reply = "429"
	NeverReplies Reply = "none"
	// RepliesMixed is a balancer that sends every second request to a backend which replies 503.
	RepliesMixed Reply = "mixed"
	// HangsSometimes is likewise for a backend that never replies.
	HangsSometimes Reply = "hangs sometimes"
	// AsksForPause is a rate limit with a Retry-After of 10 min.
	AsksForPause Reply = "pause"
)

func (s *server) isWebsite() bool { return s.kind == awa.KindHTTP }

// URL returns the URL of a website.
func URL(website string) string { return "http://" + website + ".test/health" }

// ServeAt moves websites to the address of another node, whose power and paths they then share. Call it before Begin.
func (w *World) ServeAt(node string, websites ...string) {
	w.tell("ServeAt", node, websites)
	for _, name := range websites {
		w.named(name).machine = w.named(node)
		w.named(name).ip = w.named(node).ip
	}
}

// SetReply sets what websites do with the requests that arrive from now on.
func (w *World) SetReply(r Reply, websites ...string) {
	w.tell("SetReply", r, websites)
	for _, name := range websites {
		w.set(w.named(name), func(st *state) { st.reply = r })
	}
}

// SetReplyTo sets what all websites do with the requests of some agents, unless it is Replies200.
func (w *World) SetReplyTo(r Reply, agents ...string) {
	w.tell("SetReplyTo", r, agents)
	for _, name := range agents {
		w.set(w.named(name), func(st *state) { st.reply = r })
	}
}

// SetResolver starts the name server of one agent, or makes it silent.
func (w *World) SetResolver(agent string, up bool) {
	w.tell("SetResolver", agent, up)
	w.set(w.named(agent), func(st *state) { st.hasDeadResolver = !up })
}

// AddToHostsFile puts the name of a website into the /etc/hosts of an agent.
func (w *World) AddToHostsFile(agent, website string) {
	w.tell("AddToHostsFile", agent, website)
	w.set(w.named(agent), func(st *state) { st.inHostsFile = website })
}

// SetDomain starts the name servers of a website's own domain, or makes them silent.
func (w *World) SetDomain(website string, up bool) {
	w.tell("SetDomain", website, up)
	w.set(w.named(website), func(st *state) { st.hasDeadDomain = !up })
}

// lookUpWebsite implements probe.Lookup.
func (p *process) lookUpWebsite(ctx context.Context, host string, r resolve.Renewal) ([]string, resolve.LastLookup, error) {
	if p.state().inHostsFile == p.w.byHost[host].name {
		return []string{p.w.byHost[host].ip}, resolve.LastLookup{Began: time.Now()}, nil
	}
	addrs, last, err := p.names.Renew(ctx, host, r)
	last.UsedNameServer = true // resolve.Names sees only the queries of the system's resolver
	return addrs, last, err
}

// serverAt implements probe.Config.ServerAt.
func (w *World) serverAt(addrs []string) string {
	for _, s := range w.servers {
		if !s.isWebsite() && slices.Contains(addrs, s.ip) {
			return w.now().of(s).node.Name
		}
	}
	return ""
}

// dialWebsite implements probe.Config.Dial.
func (p *process) dialWebsite(ctx context.Context, _, addr string) (net.Conn, error) {
	ip, _, _ := net.SplitHostPort(addr)
	p.checkMayProbe(ip)
	// A refusal comes from the machine's own port. Its web server listens as long as it has power.
	if err := p.connect(ctx, ip); err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
		return nil, err
	}
	client, server := net.Pipe()
	go p.serve(server)
	return client, nil
}

// serve answers one request of this process, and returns when that has closed the connection.
func (p *process) serve(conn net.Conn) {
	defer conn.Close()
	request, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	p.w.noteProbe(request.Host, Probe{From: p.server.name, Answered: time.Now()})
	website := p.w.byHost[request.Host]
	reply := cmp.Or(p.state().reply, p.w.now().of(website).reply)
	switch reply {
	case RepliesMixed:
		reply = []Reply{Replies200, Replies503}[website.balanced.Add(1)%2]
	case HangsSometimes:
		reply = []Reply{Replies200, NeverReplies}[p.server.balanced.Add(1)%2]
	}
	switch reply {
	case Replies200:
		fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
	case Replies403:
		fmt.Fprint(conn, "HTTP/1.1 403 Forbidden\r\n\r\n")
	case Replies429:
		fmt.Fprint(conn, "HTTP/1.1 429 Too Many Requests\r\n\r\n")
	case AsksForPause:
		fmt.Fprint(conn, "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 600\r\n\r\n")
	case Replies503:
		fmt.Fprint(conn, "HTTP/1.1 503 Service Unavailable\r\n\r\n")
	}
	_, _ = io.Copy(io.Discard, conn) // a pipe ends without an error
}
