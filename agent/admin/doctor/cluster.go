package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// list is this server's node list.
type list struct {
	nodes []awa.Node
	err   error
}

// findList asks the local agent for the list, or reads it from disk if the agent is down.
func (e *exam) findList(ctx context.Context) list {
	switch {
	case !e.local().runs():
		nodes, err := e.Stored()
		return list{nodes, err}
	case e.Ask == nil:
		return list{}
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	set, err := e.Ask.Nodes(ctx, e.Addr)
	return list{set.Nodes, err}
}

// answer is an agent's answer to a ping.
type answer struct {
	node awa.Node
	own  bool // the local agent
	// joining is set for an address in join that is not on the node list.
	joining   bool
	self      awa.Self
	err       error
	skew      time.Duration // how far its clock is ahead, give or take skewError
	skewError time.Duration
}

// agents returns the agents on the list and in join, not yet pinged. It leaves out other outbound-only servers.
func (e *exam) agents() (all []answer) {
	known := map[string]bool{e.Addr: true, awa.Addr(e.Host, e.Port): true}
	for _, n := range e.list().nodes {
		if n.Kind() != awa.KindAgent {
			continue
		}
		known[n.Addr()] = true
		if own := e.isOwnNode(n); own || !n.IsOutboundOnly() {
			all = append(all, answer{node: n, own: own})
		}
	}
	for _, addr := range e.Join {
		if host, port, err := awa.ParseAddr(addr, awa.DefaultPort); err == nil && !known[awa.Addr(host, port)] {
			known[awa.Addr(host, port)] = true
			all = append(all, answer{node: awa.Node{Name: host, Host: host, Port: port}, joining: true})
		}
	}
	return all
}

// isOwnNode reports whether n is this server's node: by uid if the local agent has sent one, and otherwise by name or
// address.
func (e *exam) isOwnNode(n awa.Node) bool {
	if uid := e.local().self.UID; uid != "" {
		return n.UID == uid
	}
	if n.Kind() == awa.KindHTTP {
		return false
	}
	return awa.NameKey(n.Name) == awa.NameKey(e.Name) || n.Addr() == awa.Addr(e.Host, e.Port)
}

// pingAll concurrently pings the agents on the list and in join.
func (e *exam) pingAll(ctx context.Context) []answer {
	if e.Ask == nil {
		return nil
	}
	all := e.agents()
	distantCtx, stop := context.WithTimeout(ctx, distantPing)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, onePing)
	defer cancel()
	var pings sync.WaitGroup
	for i := range all {
		a := &all[i]
		if a.own { // askOthers tests whether it is reachable
			a.self, a.err = e.local().self, e.local().err
			continue
		}
		pings.Go(func() {
			began := time.Now()
			a.self, a.err = e.ping(ctx, a.node.Addr())
			if pending, ok := errors.AsType[awa.Overtime](a.err); ok {
				a.self, a.err = pending.Await(distantCtx)
			}
			took := time.Since(began)
			if a.self.TimeMS != 0 {
				a.skew = time.UnixMilli(a.self.TimeMS).Sub(began.Add(took / 2))
				a.skewError = took / 2
			}
		})
	}
	pings.Wait()
	listed := map[string]bool{} // an address in join may be an alias of a listed node
	for _, a := range all {
		listed[a.node.UID] = !a.joining && a.node.UID != ""
	}
	all = e.withoutNeedless(distantCtx, all)
	return slices.DeleteFunc(all, func(a answer) bool { return a.joining && a.err == nil && listed[a.self.UID] })
}

// nodeList checks the local agent's node list and health codes.
func nodeList(_ context.Context, e *exam) []Finding {
	if errors.Is(e.list().err, awa.ErrNotJoined) && e.local().runs() {
		if len(e.Join) == 0 {
			return e.then("restart", Fault("The agent has no node list, and no agent to join is set",
				setJoin, e.Open()))
		}
		if slices.ContainsFunc(e.answers(), func(a answer) bool { return !a.own && a.err != nil }) { // see func others
			return nil
		}
		return Fault("The agent has not joined the cluster yet", "It joins once it reaches one of "+
			strings.Join(e.Join, ", ")+". See why it does not", "journalctl -u awa-agent -n 20")
	}
	status := e.status()
	if status.Agent == "" {
		return nil
	}
	var found []Finding
	for _, c := range status.Health {
		isOwn := c.Agent == "" || c.Agent == status.Agent
		isProblem := diagnosis.SeverityOf(c, status, time.Now()) != awa.SeverityOK
		if isOwn && isProblem && !e.isReportedElsewhere(c.Code) && !e.awaitsSweep(c.Code) {
			found = append(found, e.passOn(c)...)
		} else if isOwn && (c.Code == awa.OtherName || c.Code == awa.SetAside) { // their advice is to run doctor
			f := e.passOn(c)[0]
			found = append(found, Warning(f.Text, f.Remedy, f.Commands...)...)
		}
	}
	if found != nil {
		return found
	}
	text := "The node list has " + words.Count(len(e.list().nodes), "node")
	if status.Leader != "" {
		text += ", and the leader is " + status.Leader
	}
	return Fine(text)
}

// askStatus returns the local agent's last sweep, or the zero status if the agent does not send it.
func (e *exam) askStatus(ctx context.Context) awa.ClusterStatus {
	if !e.local().runs() || e.Ask == nil {
		return awa.ClusterStatus{}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*oneCall)
	defer cancel()
	status, _ := e.Ask.ClusterStatus(ctx, e.Addr, true) // agentHere and nodeList report why it fails
	return status
}

// passOn returns a condition that the local agent has found as a fault. Its commands run on this server.
func (e *exam) passOn(c awa.Condition) []Finding {
	st := e.status()
	st.Health = []awa.Condition{c}
	all := diagnosis.Diagnose(st, time.Now())
	f := all[len(all)-1] // health codes come last
	text := fmt.Sprintf("%s (%s): %s", f.Headline(), c.Code, f.Why())
	if c.Code == awa.NotReloaded && e.OutboundOnly && !e.ownNode().IsOutboundOnly() { // the file has no mistake
		return Fault(text, c.Advice().WithoutPeriod())
	}
	if c.Code == awa.NotReloaded { // its advice is to run doctor
		return e.refusedReload(text)
	}
	if c.Code == awa.DataDamaged { // likewise
		return e.reset(text)
	}
	remedy := cmp.Or(f.Advice().WithoutPeriod(), "Show the details")
	commands := commandsOf(f)
	if f.Note != "" {
		remedy += ". " + f.Note
	}
	if f.Advice().Do == "" {
		commands = []string{"check_awa -v"}
	}
	return Fault(text, remedy, commands...)
}

// majority reports that the majority of the voters is lost. It stays silent while agents have another key: they are not
// lost, and func others has the remedy.
func majority(_ context.Context, e *exam) []Finding {
	all := e.status().Health
	i := slices.IndexFunc(all, func(c awa.Condition) bool { return c.Code == awa.NoMajority && c.Agent == "" })
	if i < 0 || slices.ContainsFunc(e.answers(), e.hasOtherKey) {
		return nil
	}
	return e.passOn(all[i])
}

// awaitsSweep reports whether a code is awa.OldList only because a node was added or moved after the last sweep.
func (e *exam) awaitsSweep(code awa.HealthCode) bool {
	if code != awa.OldList || slices.Contains(e.local().self.Health, awa.OldList) {
		return false
	}
	swept := uint64(0) // the newest change that the sweep shows
	for _, n := range e.status().Nodes {
		swept = max(swept, n.Node.Changed)
	}
	return slices.ContainsFunc(e.list().nodes, func(n awa.Node) bool { return n.Changed > swept })
}

// isReportedElsewhere reports whether another inspection already reports a health code or its cause.
func (e *exam) isReportedElsewhere(code awa.HealthCode) bool {
	switch code {
	case awa.NotReached, awa.Isolated, awa.ClockSkew, awa.NoKey, awa.NoMajority:
		return true
	case awa.DiskFull, awa.DiskReadOnly:
		return isFault(e.diskIs())
	case awa.NotReloaded:
		return len(e.Mistakes) > 0 || isFault(e.keyFault())
	case awa.OldList, awa.Behind:
		unseen := func(v outsideView) bool { return v.Verdict != awa.Online }
		return isFault(e.diskIs()) || slices.ContainsFunc(e.views(), unseen)
	case awa.NoLeader: // caused by agents that don't answer
		return slices.ContainsFunc(e.answers(), func(a answer) bool { return a.err != nil })
	}
	return false
}

// versions says which versions and builds run. They may differ during an upgrade, so that is not a fault.
func versions(_ context.Context, e *exam) []Finding {
	shared := "" // the version, if all have one build
	byVersion := map[string][]awa.Node{}
	for _, a := range e.answers() {
		if a.err == nil && a.self.Version != "" {
			build := buildOf(a.self)
			byVersion[build] = append(byVersion[build], a.node)
			shared = a.self.Version
		}
	}
	if len(byVersion) == 0 {
		return nil
	}
	var texts []string
	for version, nodes := range byVersion {
		if len(byVersion) == 1 {
			return Fine("All agents that answer run version " + shared)
		}
		texts = append(texts, version+" ("+names(nodes)+")")
	}
	slices.Sort(texts)
	return Fine("Several versions run: " + strings.Join(texts, ", "))
}

// buildOf returns an agent's version, with the commit if it has sent one.
func buildOf(agent awa.Self) string { return cmp.Or(agent.Build, agent.Version) }

func nodesOf(all []answer) []awa.Node {
	nodes := make([]awa.Node, len(all))
	for i, a := range all {
		nodes[i] = a.node
	}
	return nodes
}
