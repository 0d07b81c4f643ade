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
	"are-we-alive/pkg/command"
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
	joining bool
	self    awa.Self
	err     error
	ahead   time.Duration // clock offset, give or take unsure
	unsure  time.Duration
}

// agents returns the agents on the list and in join, not yet pinged.
func (e *exam) agents() (all []answer) {
	known := map[string]bool{e.Addr: true, awa.Addr(e.Host, e.Port): true}
	own := e.local().self.UID
	for _, n := range e.list().nodes {
		if n.TCP() != nil {
			continue
		}
		known[n.Addr()] = true
		isOwn := own != "" && n.UID == own ||
			own == "" && (awa.NameKey(n.Name) == awa.NameKey(e.Name) || n.Addr() == awa.Addr(e.Host, e.Port))
		all = append(all, answer{node: n, own: isOwn})
	}
	for _, addr := range e.Join {
		if host, port, err := awa.ParseAddr(addr, awa.DefaultPort); err == nil && !known[awa.Addr(host, port)] {
			known[awa.Addr(host, port)] = true
			all = append(all, answer{node: awa.Node{Name: host, Host: host, Port: port}, joining: true})
		}
	}
	return all
}

// pingAll concurrently pings the agents on the list and in join.
func (e *exam) pingAll(ctx context.Context) []answer {
	if e.Ask == nil {
		return nil
	}
	all := e.agents()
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
			took := time.Since(began)
			if a.self.TimeMS != 0 {
				a.ahead, a.unsure = time.UnixMilli(a.self.TimeMS).Sub(began.Add(took/2)), took/2
			}
		})
	}
	pings.Wait()
	listed := map[string]bool{} // an address in join may be an alias of a listed node
	for _, a := range all {
		listed[a.node.UID] = !a.joining && a.node.UID != ""
	}
	return slices.DeleteFunc(all, func(a answer) bool { return a.joining && a.err == nil && listed[a.self.UID] })
}

// nodeList checks the local agent's node list and health codes.
func nodeList(_ context.Context, e *exam) []Finding {
	if errors.Is(e.list().err, awa.ErrNotJoined) && e.local().runs() {
		if len(e.Join) == 0 {
			return e.then("restart", Fault("The agent has no node list, and no agent to join is set",
				"Name a server of the cluster instead of web1", e.Set("join", "web1")))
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
		if (c.Agent == "" || c.Agent == status.Agent) && c.Code.Severity() != awa.SeverityOK && !e.named(c.Code) {
			found = append(found, passOn(c, "check_awa -v")...)
		}
	}
	if found != nil {
		return found
	}
	text := "The node list has " + words.Count(len(e.list().nodes), "node")
	if status.Leader != "" {
		text += " and the leader " + status.Leader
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

// passOn returns a condition as a fault, in the agent's own words.
func passOn(c awa.Condition, commands ...string) []Finding {
	text, remedy, _ := strings.Cut(c.Text, ": ")
	remedy = strings.TrimSuffix(cmp.Or(remedy, "see what to do"), ".")
	return Fault(fmt.Sprintf("%s (%s)", upper(text), c.Code), upper(remedy), commands...)
}

// majority reports that the majority of the voters is lost. It stays silent while agents have another key: they are not
// lost, and func others has the remedy.
func majority(_ context.Context, e *exam) []Finding {
	all := e.status().Health
	i := slices.IndexFunc(all, func(c awa.Condition) bool { return c.Code == awa.NoMajority && c.Agent == "" })
	if i < 0 || slices.ContainsFunc(e.answers(), func(a answer) bool { return e.causeOf(a) == otherKey }) {
		return nil
	}
	return passOn(all[i])
}

// named reports whether another look already reports a health code or its cause.
func (e *exam) named(code awa.HealthCode) bool {
	switch code {
	case awa.NotReached, awa.Isolated, awa.ClockSkew, awa.NoKey, awa.NoMajority:
		return true
	case awa.DiskFull, awa.DiskReadOnly:
		return isFault(e.diskIs())
	case awa.OldList, awa.Behind:
		unseen := func(v outsideView) bool { return v.Verdict != awa.Online }
		return isFault(e.diskIs()) || slices.ContainsFunc(e.views(), unseen)
	case awa.NoLeader: // caused by agents that don't answer
		return slices.ContainsFunc(e.answers(), func(a answer) bool { return a.err != nil })
	}
	return false
}

// upper capitalizes the first letter of s.
func upper(s string) string { return strings.ToUpper(s[:min(1, len(s))]) + s[min(1, len(s)):] }

// clocks compares this server's clock with the other agents' clocks.
func clocks(ctx context.Context, e *exam) []Finding {
	var wrong []answer
	looked := 0
	for _, a := range e.answers() {
		if a.own || a.err != nil || a.unsure == 0 {
			continue
		}
		looked++
		if a.ahead.Abs()-a.unsure > awa.DefaultMaxSkew {
			wrong = append(wrong, a)
		}
	}
	const sync = "timedatectl set-ntp true"
	here := sync
	if e.Run != nil && strings.TrimSpace(e.Run(ctx, "timedatectl", "show", "--value", "--property", "CanNTP")) == "no" {
		here = command.Installer() + " chrony"
	}
	switch {
	case looked == 0:
		return nil
	case len(wrong) == 0:
		return Fine("The clock agrees with " + verb(looked, "that", "those") + " of " + words.Count(looked, "other agent"))
	case len(wrong) == 1 && looked == 1:
		return Fault(fmt.Sprintf("The clocks of %s and %s differ by %s", e.Name, wrong[0].node.Name, span(wrong[0].ahead)),
			"Turn on time synchronization on both", here, on(nodesOf(wrong), sync))
	case 2*len(wrong) > looked:
		slices.SortFunc(wrong, func(a, b answer) int { return int((a.ahead - b.ahead) / time.Millisecond) })
		middle := wrong[len(wrong)/2].ahead
		than := "behind"
		if middle < 0 {
			than = "ahead of"
		}
		return Fault(fmt.Sprintf("The clock of %s is %s %s %d of %d other agents", e.Name, span(middle),
			than, len(wrong), looked), "Turn on time synchronization", here)
	}
	texts := make([]string, len(wrong))
	for i, a := range wrong {
		side := "ahead"
		if a.ahead < 0 {
			side = "behind"
		}
		texts[i] = fmt.Sprintf("%s (%s %s)", a.node.Name, span(a.ahead), side)
	}
	return Fault("The "+verb(len(wrong), "clock is", "clocks are")+" wrong on "+awa.Series(texts, "and"),
		"Turn on time synchronization on "+names(nodesOf(wrong)), on(nodesOf(wrong), sync))
}

func span(d time.Duration) string { return d.Abs().Round(time.Second).String() }

// versions says which versions run. They may differ during an upgrade, so that is not a fault.
func versions(_ context.Context, e *exam) []Finding {
	by := map[string][]awa.Node{}
	for _, a := range e.answers() {
		if a.err == nil && a.self.Version != "" {
			by[a.self.Version] = append(by[a.self.Version], a.node)
		}
	}
	if len(by) == 0 {
		return nil
	}
	var texts []string
	for version, nodes := range by {
		if len(by) == 1 {
			return Fine("All agents that answer run version " + version)
		}
		texts = append(texts, version+" ("+names(nodes)+")")
	}
	slices.Sort(texts)
	return Fine("Several versions run: " + strings.Join(texts, ", "))
}

func nodesOf(all []answer) []awa.Node {
	nodes := make([]awa.Node, len(all))
	for i, a := range all {
		nodes[i] = a.node
	}
	return nodes
}
