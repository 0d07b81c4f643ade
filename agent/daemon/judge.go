package daemon

import (
	"fmt"
	"strings"
	"time"

	"are-we-alive/agent/host"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// Happened passes the sweeps' events to the event log and the dispatcher.
func (a *agent) Happened(all []awa.Event) {
	a.EventLog.Add(all...)
	a.Dispatcher.Add(all)
}

// Swept passes a background sweep to the history and the dispatcher. It ignores interim results, so that "for two
// sweeps" means the same time in every cluster.
func (a *agent) Swept(result watch.Result) {
	if result.Interim {
		return
	}
	result = result.Current(a.Store.Nodes())
	known := a.health(result)
	status := known.Status
	status.Health = known.Facts() // without the advice on lost voters, which may be stale when it is read
	findings := diagnosis.Diagnose(status, a.Clock())
	a.History.Swept(status.Nodes, findings)
	a.Dispatcher.Swept(notify.Sweep{Status: status, Findings: findings, Interval: a.Watcher.Interval()})
}

// notNotified returns the awa.NotNotified condition if this agent can't send notifications, and otherwise zero.
func (a *agent) notNotified() awa.Condition {
	trouble := a.Dispatcher.Trouble()
	if trouble == "" {
		return awa.Condition{}
	}
	own := a.ListedName()
	return awa.NewCondition(awa.NotNotified, own, own+" can't send notifications: "+trouble, awa.NotNotified.Condition(own).Do)
}

// health returns the input for package diagnosis after a sweep.
func (a *agent) health(sweep watch.Result) diagnosis.Agent {
	m := a.Store.Meta()
	s := awa.ClusterStatus{
		Cluster: m.Cluster, ClusterName: a.Store.ClusterName(), History: m.History, Agent: a.ListedName(),
		State: a.Store.State(), Insecure: a.Insecure, Isolated: sweep.Isolated, SweptAt: sweep.At,
		Took: sweep.Took, Nodes: sweep.Nodes,
	}
	s.Answered = diagnosis.Answered(s)
	if n, ok := a.Store.Agent(a.Leader()); ok {
		s.Leader = n.Name
	}
	for _, uid := range a.Voters() {
		s.Voters = append(s.Voters, a.nameOf(uid))
	}
	notReached := a.Watcher.NotReached()
	notReached.Foreign = host.IsForeign(notReached.Addr)
	found := append(a.Conditions(), a.notNotified(), a.Acknowledged().Missing)
	return diagnosis.Agent{
		Status: s, UID: m.UID, HasKey: a.HasKey, Found: found, Lag: sweep.Lag,
		NotReached: notReached, Leaderless: a.Leaderless(), Compare: a.Compare,
	}
}

// nameOf returns the name of the agent with the given uid. For an unlisted agent, it returns the uid and a note.
func (a *agent) nameOf(uid string) string {
	if n, ok := a.Store.Agent(uid); ok {
		return n.Name
	}
	return uid + " (not on the list any more)"
}

// Summary describes the last background sweep in one short, human-readable line.
func (a *agent) Summary() string {
	if !a.HasKey && !a.Insecure {
		return a.summary() + "; no key: loopback only"
	}
	return a.summary()
}

func (a *agent) summary() string {
	if a.Store.Meta().Cluster == "" {
		switch failed := a.joining.Load(); {
		case len(a.Join) == 0:
			return "no node list yet"
		case failed != nil:
			return "no node list yet, not joined: " + *failed
		}
		return "no node list yet, joining " + strings.Join(a.Join, ", ")
	}
	result := a.Watcher.Last().Current(a.Store.Nodes())
	if len(result.Nodes) == 0 {
		return words.Count(len(a.Store.Nodes()), "node") + " on the list, not pinged yet"
	}
	online, counted, now := 0, 0, time.Now()
	for _, n := range result.Nodes {
		if n.Node.InMaintenance(now) {
			continue
		}
		counted++
		if n.Verdict == awa.Online {
			online++
		}
	}
	text := fmt.Sprintf("%d of %s online", online, words.Count(counted, "node"))
	if name := a.Store.ClusterName(); name != "" {
		text = name + ": " + text
	}
	if maintained := len(result.Nodes) - counted; maintained > 0 {
		text += fmt.Sprintf(" (%d under maintenance)", maintained)
	}
	if result.Isolated {
		text += ", no other agent reached"
	}
	if result.Short != nil {
		text += ", and later checks failed: " + result.Short.Error()
	}
	if uid := a.Leader(); uid == "" {
		text += ", no leader: the node list can't be changed"
	} else if n, ok := a.Store.Agent(uid); ok {
		text += ", leader " + n.Name
	}
	for _, c := range a.health(result).Own() {
		text += "; " + string(c.Code) + ": " + c.Text
	}
	return text
}
