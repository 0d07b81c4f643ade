package replica

import (
	"cmp"
	"fmt"
	"net"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// This file has the texts of the problems that a replica reports. People may read them in a notification, so each text
// names its agent. A suggested command must be run on that agent's server, unless it only edits the node list.

// ownName returns this agent's name on the list, or its configured name if it is not on the list.
func (r *Replica) ownName() string {
	if n, ok := r.list.Agent(r.uid); ok {
		return n.Name
	}
	return r.cfg.Node().Name
}

// notRegisteredCondition is the condition of this agent while its registration fails.
func (r *Replica) notRegisteredCondition(err error) awa.Condition {
	name := r.ownName()
	return awa.NewCondition(awa.Unlisted, name, fmt.Sprintf("%s is not on the list yet: %v", name, err),
		"if this lasts, run {step}", awa.ReadLog)
}

// removedCondition is the condition of an agent whose node was removed from the list. by is who removed it and at is
// when. Either may be "".
func removedCondition(want awa.Node, by, at string) awa.Condition {
	detail := fmt.Sprintf("%s was removed from the list by %s at %s", want.Name, cmp.Or(by, "somebody"),
		cmp.Or(at, "an unknown time"))
	return awa.NewCondition(awa.Unlisted, want.Name, detail, "stop the agent, or run {step}",
		addNode(want.Name, want.Host, want.Port.String()))
}

func addNode(name, host, port string) words.Step {
	return words.Step{Purpose: "Add the node", Command: "awa-agent node add " + name + " " + host + " " + port, Edits: true}
}

// renamedCondition is the condition of an agent whose entry has the previous name of its server.
func renamedCondition(entry, want awa.Node) awa.Condition {
	return awa.NewCondition(awa.OtherName, entry.Name,
		fmt.Sprintf("the host name of %s is now %s", entry.Name, want.Name),
		"run {step}", awa.SetNode(entry.Name+" --name "+want.Name))
}

// listedElsewhereCondition is the condition of an agent whose entry was changed to an address at which it doesn't answer.
func listedElsewhereCondition(entry, want awa.Node) awa.Condition {
	move := awa.SetNode(fmt.Sprintf("%s --host %s --port %s", entry.Name, want.Host, want.Port))
	return awa.NewCondition(awa.NotReached, entry.Name, otherAddressText(entry, want), "restart the agent, or run {step}", move)
}

// awaitsMoveCondition is the condition of an agent that may not register its new address yet.
func (r *Replica) awaitsMoveCondition(entry awa.Node) awa.Condition {
	if r.Leaderless() > awa.MaxElectionTime {
		return r.cantMoveCondition(entry)
	}
	return awa.NewCondition(awa.NotReached, entry.Name, otherAddressText(entry, r.cfg.Node()),
		fmt.Sprintf("wait: it moves after the old address has been silent for %v", words.Duration(r.cfg.Timing.MoveAfter)))
}

// cantMoveCondition is the condition of an agent that finds no leader with which to register its new address.
func (r *Replica) cantMoveCondition(entry awa.Node) awa.Condition {
	return awa.NewCondition(awa.NotReached, entry.Name, otherAddressText(entry, r.cfg.Node())+", and finds no leader",
		"start the other voters. If they have new addresses too, run awa-agent join with one of them, and no token")
}

func otherAddressText(entry, want awa.Node) string {
	return fmt.Sprintf("the list has %s at %s, but it is at %s", entry.Name, entry.Addr(), want.Addr())
}

// awaitsTakeOverCondition is the condition of a newly installed agent whose name still belongs to an offline node,
// until it may take that node over.
func (r *Replica) awaitsTakeOverCondition(entry awa.Node) awa.Condition {
	detail := fmt.Sprintf("a newly installed agent is named %s, but that node still belongs to an agent that is offline",
		entry.Name)
	do := fmt.Sprintf("wait: it gets the node after %v. To do that now, run awa-agent join again with --take-over",
		words.Duration(r.cfg.Timing.TakeOverAfter))
	return awa.NewCondition(awa.Unlisted, entry.Name, detail, do)
}

// duplicateNameCondition is the condition of two running agents with one name: the agent of node n, and an agent at the
// address other.
func duplicateNameCondition(n awa.Node, other string) awa.Condition {
	return awa.NewCondition(awa.Duplicate, n.Name, twoClaimsText(n, other),
		"stop one, give the second another my_name and my_host, or start it with --take-over")
}

// duplicateUIDCondition is the condition of two running agents with one uid: the agent of node n, and an agent at the
// address other.
func duplicateUIDCondition(n awa.Node, other string) awa.Condition {
	return awa.NewCondition(awa.Duplicate, n.Name, twoClaimsText(n, other)+", and one runs on a copied data directory",
		"stop the agent at "+other+". If that server replaces "+n.Name+", start it with --take-over. Otherwise, delete "+
			"first and my_host from its configuration, and "+awa.SeeReset)
}

// ownCopyCondition is the condition of this agent if it shares its uid with another agent.
func (r *Replica) ownCopyCondition(entry awa.Node) awa.Condition {
	return duplicateUIDCondition(entry, r.cfg.Node().Addr())
}

func twoClaimsText(n awa.Node, other string) string {
	return fmt.Sprintf("two agents claim node %s: %s (on the list) and %s", n.Name, n.Addr(), other)
}

// unlistedCondition is the condition of an agent at the address at that has the cluster key but is not on the list.
// name is the name that the agent claims, which may be invalid. namesake is the listed node with that name, or zero.
func (r *Replica) unlistedCondition(name, at string, namesake awa.Node) awa.Condition {
	const notListed = " has the cluster key but is not on the list"
	var detail, do string
	var steps []words.Step
	who := name + " at " + at
	switch {
	case namesake.UID != "" && namesake.Addr() == at:
		detail = who + " replaces node " + namesake.Name + " as soon as the node list can be changed"
		do = "if this lasts, run {step} to see why it can't be changed"
		steps = append(steps, awa.RunDoctor)
	case namesake.UID != "":
		detail = fmt.Sprintf("the new agent at %s can't be %s: the server at %s has that name", at, name, namesake.Addr())
		do = "if it replaces that server, run awa-agent join there again with --take-over. Otherwise give it another my_name"
	case namesake.Name != "": // an administrator has added the node, and the agent has yet to register
		detail = who + " has not registered as node " + namesake.Name + " yet"
		do = "see why in the log of " + name
	case awa.CheckName(name) != nil:
		detail = "an agent at " + at + notListed
		do = "stop it, or see why in its log"
	default:
		host, port, _ := net.SplitHostPort(at)
		detail = who + notListed
		do = "stop the agent of " + name + ", or run {step}"
		steps = append(steps, addNode(name, host, port))
	}
	return awa.NewCondition(awa.Unlisted, "", detail, do, steps...)
}

// otherListCondition is the condition of an unlisted agent whose list conflicts with ours, or the zero Condition.
func (r *Replica) otherListCondition(l peerList) awa.Condition {
	name := cmp.Or(l.addr, "the agent "+l.uid)
	switch code := r.compareLists(l); code {
	case awa.OtherHistory:
		detail := fmt.Sprintf("%s has a different node list (%s instead of %s)", name, l.history,
			r.list.Meta().History)
		return awa.NewCondition(code, "", detail, r.historyAdvice(l.history))
	case awa.OtherCluster:
		return awa.NewCondition(code, "", name+" belongs to another cluster",
			"compare {step} with the list of "+name+". If that server belongs to its own cluster, remove our "+
				"address from its list. Otherwise, "+awa.SeeReset, awa.ListNodes)
	case awa.Diverged:
		return code.ConditionWith("", code.Condition(name).Detail)
	}
	return awa.Condition{}
}

// historyAdvice returns what to do about an agent with another history.
func (r *Replica) historyAdvice(theirs awa.History) string {
	ours := r.list.Meta().History
	r.mu.Lock()
	rejected := r.rejectedHistories[theirs]
	r.mu.Unlock()
	switch {
	case rejected && theirs.IsSelfMade():
		return "start most voters of list " + ours.String() + ", and it switches back automatically"
	case rejected:
		return "wait: the recovery was not needed, so it switches back automatically"
	case theirs.Epoch < ours.Epoch && ours.IsSelfMade():
		return "if this lasts, it waits for its other voters: start them. If they are lost for good, " +
			awa.SeeReset
	case theirs.Epoch > ours.Epoch:
		return "wait: the cluster switches to it automatically"
	case theirs.Epoch < ours.Epoch:
		return "wait: it switches automatically"
	}
	return "choose one of the lists. For each agent that has the other, " + awa.SeeReset
}

// outdatedLeaderCondition is the condition of this leader while another agent has a newer list. err is why the leader
// can't fetch that list, or nil.
func (r *Replica) outdatedLeaderCondition(newer peerList, err error) awa.Condition {
	name := r.ownName()
	other := "the agent at " + newer.addr
	if n, listed := r.list.Agent(newer.uid); listed {
		other = n.Name
	}
	detail := fmt.Sprintf("%s accepts no changes until it has the newer node list of %s", name, other)
	if err != nil {
		detail += fmt.Sprintf(" (%v)", err)
	}
	return awa.NewCondition(awa.OldList, name, detail, "if this lasts, check the network from "+name+" to "+other)
}

// noLeaderConflictCondition is the condition of this agent while no leader decides which of two lists is right.
func (r *Replica) noLeaderConflictCondition() awa.Condition {
	name := r.ownName()
	return awa.NewCondition(awa.Diverged, name,
		"the node list of "+name+" conflicts with another agent, and there is no leader to decide",
		"bring the offline voters back")
}

// switchingCondition is the condition of this agent while it replaces its node list with another agent's. format and
// args give the reason.
func (r *Replica) switchingCondition(code awa.HealthCode, format string, args ...any) awa.Condition {
	name := r.ownName()
	return awa.NewCondition(code, name, fmt.Sprintf(format, args...), "wait: "+name+" switches automatically")
}

// switchFailedCondition is the condition of this agent after it has failed to switch to another list. why is the reason
// for the switch.
func switchFailedCondition(why awa.Condition, err error) awa.Condition {
	return awa.NewCondition(why.Code, why.Agent, fmt.Sprintf("%s, and the switch failed: %v", why.Detail, err),
		"if this lasts, run {step}", awa.ReadLog)
}

// damagedCondition is the condition of this agent after a read of its list has found damage.
func (r *Replica) damagedCondition(err error) awa.Condition {
	name := r.ownName()
	c := awa.NewCondition(awa.DataDamaged, name, fmt.Sprintf("the node list of %s in %s is damaged", name, r.cfg.Dir),
		"check the disk, then run {step} for the commands that reset the agent", awa.RunDoctor)
	c.Text = err.Error() // the error also says what is wrong with the file
	return c
}
