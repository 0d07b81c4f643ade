package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/host"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// A server is listed under the first of these that the other side reaches: its host name, its full name, its address
// on the way to the cluster, its other addresses. Only a ping proves that, because a name can resolve differently on
// each server, and an address can be on the wrong network.

// chooser finds the hosts at which a new server and its contact reach each other.
type chooser struct {
	*Server
	keys    []trust.Key // from the token
	client  *api.Client
	contact contact
	nodes   []awa.Node
}

// chooseTimeout limits all calls that choose the hosts.
const chooseTimeout = 30 * time.Second

// chooseHosts finds the hosts at which this server and the contact reach each other, and prints them. It changes the
// contact's host if necessary, and makes write add my_host. If no host works, it only warns: a script may open the firewall
// or add the names in its next step.
// An outbound-only server needs neither: nobody connects to it, and it keeps using the addresses given to join.
func (s *Server) chooseHosts(ctx context.Context, client *api.Client, keys []trust.Key, at contact) error {
	ctx, cancel := context.WithTimeout(ctx, chooseTimeout)
	defer cancel()
	list, err := client.Nodes(ctx, at.addr())
	if err != nil {
		return fmt.Errorf("read the node list of %s: %w", at.Text, err)
	}
	c := chooser{Server: s, keys: keys, client: client, contact: at, nodes: list.Nodes}
	listed := c.contactNode()
	if listed.IsOutboundOnly() {
		return fmt.Errorf("%s is outbound-only, so nothing was changed: join through %s instead", listed.Name,
			cmp.Or(contactsAmong(c.nodes), "another server"))
	}
	if s.isOutboundOnly {
		return nil
	}
	chosen := listed
	chosen.Host = c.contactHost(ctx, listed)
	own := c.ownHost(ctx, chosen)
	var choices []string
	if !s.isHostSet {
		choices = append(choices, own+" for this server")
	}
	if chosen.Host != listed.Host {
		choices = append(choices, chosen.Host+" for "+listed.Name)
	}
	if own != s.host { // the host name needs no setting, so it can change later
		s.host = own
		s.wanted = append(s.wanted, setting{"my_host", strconv.Quote(own)})
	}
	if choices == nil {
		return nil
	}
	return s.Printf(s.Out, "Chose the host %s\n", strings.Join(choices, ", and "))
}

// contactNode returns the contact's node. If it isn't listed yet, the node has the address that has answered.
func (c *chooser) contactNode() awa.Node {
	for _, n := range c.nodes {
		if n.UID == c.contact.self.UID {
			return n
		}
	}
	return awa.Node{Name: c.contact.self.Name, Host: c.contact.Host, Port: c.contact.Port, UID: c.contact.self.UID}
}

// contactHost lists the contact under a host that this server reaches, if it can, and returns the contact's host.
func (c *chooser) contactHost(ctx context.Context, listed awa.Node) string {
	try := func(ctx context.Context, candidate string) (string, error) {
		self, err := pingOnce(ctx, c.keys, awa.Addr(candidate, listed.Port), contactTimeout)
		if err == nil && self.UID != listed.UID {
			err = fmt.Errorf("%s answers there", self.Name)
		}
		return candidate, err
	}
	_, failure := try(ctx, listed.Host)
	if failure == nil {
		return listed.Host
	}
	offered, _ := c.client.Hosts(ctx, c.contact.addr()) // released agents offer none
	if len(offered) > 1 {
		offered = preferAddress(offered, c.contact.Host)
	}
	// A final host differs from the listed one if another server has just chosen it.
	for tried := listed.Host; ; {
		offered = slices.DeleteFunc(offered, func(candidate string) bool { return candidate == tried })
		if len(offered) == 0 {
			break
		}
		found, failures := firstThatWorks(ctx, offered, try)
		if failures != nil {
			break
		}
		if c.client.SetHost(ctx, c.contact.addr(), found) == nil { // it refuses a floating address
			return found
		}
		tried = found
	}
	if awa.StageOf(failure) == awa.StageResolve && len(c.otherAgents()) > 0 { // the agent gets the address from them
		return listed.Host
	}
	c.Printf(c.Out, "Warning: %s is listed at %s, which %s can't reach (%s).\nMake that host work here, or set my_host "+
		"on %[1]s to a host that all servers reach and restart its agent.\n", listed.Name, listed.Addr(), c.host, failure.Error())
	return listed.Host
}

// preferAddress returns candidates with addr before the other addresses, but after the names.
func preferAddress(candidates []string, addr string) []string {
	var names, addresses []string
	for _, candidate := range candidates {
		switch {
		case candidate == addr && isAddress(addr):
		case isAddress(candidate):
			addresses = append(addresses, candidate)
		default:
			names = append(names, candidate)
		}
	}
	if addr != "" && !slices.Contains(names, addr) && !host.IsUnfit(addr) {
		names = append(names, addr)
	}
	return append(names, addresses...)
}

func isAddress(host string) bool { return net.ParseIP(host) != nil }

// ownHost returns the host at which the cluster reaches this server, or most likely will. peer is the contact's node.
func (c *chooser) ownHost(ctx context.Context, peer awa.Node) string {
	if c.isHostSet && c.Start == nil { // the agent may run elsewhere, as in a container that is not started yet
		return c.host
	}
	candidates := c.ownCandidates(ctx, peer)
	instance, stop, err := c.answerPings(ctx, c.keys)
	if err != nil { // the start of the service frees the port, or explains the fault
		return guess(ctx, candidates)
	}
	defer stop()
	reachedBy := func(others []awa.Node) (string, []error) {
		return firstThatWorks(ctx, candidates, func(ctx context.Context, candidate string) (string, error) {
			return candidate, c.reach(ctx, others, candidate, instance)
		})
	}
	others := c.otherAgents()
	found, failures := reachedBy(others)
	if failures != nil && len(others) > 0 { // one of them may be cut off
		found, failures = reachedBy(nil)
	}
	switch {
	case failures == nil:
		return found
	case errors.Is(failures[0], errors.ErrUnsupported):
		return guess(ctx, candidates)
	}
	c.warnNotReached(ctx, candidates, failures)
	return candidates[max(0, slices.IndexFunc(failures, isBlocked))]
}

// ownCandidates returns the hosts under which this server can be listed, the best first.
func (c *chooser) ownCandidates(ctx context.Context, peer awa.Node) []string {
	if c.isHostSet {
		return []string{c.host}
	}
	all := host.Candidates(ctx, c.host)
	// This server may not know its full name, which often has the same domain as the contact's.
	_, domain, hasDomain := strings.Cut(peer.Host, ".")
	full := c.host + "." + domain
	if hasDomain && !isAddress(peer.Host) && !strings.Contains(c.host, ".") && !slices.Contains(all, full) {
		all = append(all, full)
	}
	return preferAddress(all, cmp.Or(host.AddressTo(ctx, peer.Addr()), host.AddressTo(ctx, c.contact.addr())))
}

// guess returns the host to use if the cluster can't try the candidates: the first name that DNS resolves to this
// server, or else the first address. Join still checks it once the agent runs.
func guess(ctx context.Context, candidates []string) string {
	found, failures := firstThatWorks(ctx, candidates, func(ctx context.Context, candidate string) (string, error) {
		isCandidate := func(ip net.IP) bool { return slices.Contains(candidates, ip.String()) }
		if isAddress(candidate) || slices.ContainsFunc(doctor.LookupOutside(ctx, candidate), isCandidate) {
			return candidate, nil
		}
		return "", errors.New("DNS doesn't lead to this server")
	})
	if failures != nil {
		return candidates[0]
	}
	return found
}

// maxOthers is how many agents besides the contact try the candidates.
const maxOthers = 4

// otherAgents returns some agents other than the contact.
func (c *chooser) otherAgents() (all []awa.Node) {
	for _, n := range c.nodes {
		if acceptsConnections(n) && n.UID != c.contact.self.UID && len(all) < maxOthers {
			all = append(all, n)
		}
	}
	return all
}

// reach returns nil if the contact and every responding agent in others reach the process instance at candidate.
func (c *chooser) reach(ctx context.Context, others []awa.Node, candidate, instance string) error {
	ask := func(agent string) (failure, err error) {
		ctx, cancel := context.WithTimeout(ctx, contactTimeout)
		defer cancel()
		reached, err := c.client.Reach(ctx, agent, awa.Addr(candidate, c.port))
		switch {
		case err != nil:
			return nil, err
		case reached.Failure != nil:
			return reached.Failure, nil
		case reached.Instance != instance:
			return errors.New("another agent answers there"), nil
		}
		return nil, nil
	}
	if err := errors.Join(ask(c.contact.addr())); err != nil {
		return err
	}
	failures := make([]error, len(others))
	var asking sync.WaitGroup
	for i, n := range others {
		asking.Go(func() { failures[i], _ = ask(n.Addr()) })
	}
	asking.Wait()
	return errors.Join(failures...)
}

// isBlocked reports whether a ping found the host's address, and then got no connection.
func isBlocked(err error) bool {
	failure, ok := errors.AsType[*awa.PingError](err)
	return ok && failure.Stage == awa.StageConnect
}

// warnNotReached says that the contact reaches this server at none of the candidates, and what to do.
func (c *chooser) warnNotReached(ctx context.Context, candidates []string, failures []error) {
	by := c.contact.self.Name
	var tried []string
	for i, err := range failures {
		tried = append(tried, fmt.Sprintf("%s (%v)", candidates[i], err))
	}
	c.Printf(c.Out, "Warning: %s can't reach this server at %s.\n", by, words.First(tried, len(tried)))
	if i := slices.IndexFunc(failures, isBlocked); i >= 0 {
		remedy, commands := doctor.OpenPort(ctx, c.host, c.port, strings.Contains(candidates[i], ":"), by)
		c.Printf(c.Out, "%s.\n", remedy)
		for _, command := range commands {
			c.Printf(c.Out, "  %s\n", command)
		}
	}
	c.Printf(c.Out, "If %s reaches it at another host, set my_host in %s and restart the agent.\n", by, c.ConfigFile)
	c.Printf(c.Out, "If this server can only connect out, as behind NAT, run this command again with --outbound-only.\n")
}
