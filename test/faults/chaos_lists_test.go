//go:build system

package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/list/backup"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// position is where an agent's list is.
type position struct {
	History awa.History
	awa.Position
}

func positionOf(self awa.Self) position { return position{self.History, self.Position()} }

// String returns the number of the last change, and the history.
func (p position) String() string { return fmt.Sprintf("change %d of history %s", p.State, p.History) }

// seenList records who was last seen with a list, and when.
type seenList struct {
	agent *agent
	at    time.Time
}

// answerWithin is how long the test waits for an agent that may be dead.
const answerWithin = time.Second

// ping returns the answers of those agents that answer and have a list.
func (c *chaos) ping(agents ...*agent) map[*agent]awa.Self {
	ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
	defer cancel()
	answers := make([]awa.Self, len(agents))
	var pings sync.WaitGroup
	for i, a := range agents {
		pings.Go(func() { answers[i], _ = c.client.Ping(ctx, a.addr(), false) })
	}
	pings.Wait()
	all := map[*agent]awa.Self{}
	for i, self := range answers {
		if self.Digest != (awa.Digest{}) {
			all[agents[i]] = self
			c.seen[positionOf(self)] = seenList{agents[i], time.Now()}
		}
	}
	return all
}

// awaitPing waits until an agent answers and has a list.
func (c *chaos) awaitPing(a *agent) (self awa.Self) {
	c.t.Helper()
	testaid.Eventually(c.t, a.name+" answers", func() (ok bool) {
		self, ok = c.ping(a)[a]
		return ok
	})
	return self
}

// positions returns the positions of the agents that answer.
func (c *chaos) positions() map[*agent]position {
	all := map[*agent]position{}
	for a, self := range c.ping(c.agents...) {
		all[a] = positionOf(self)
	}
	return all
}

// contradicts reports whether an agent says that its list differs from another list up to a position.
func (c *chaos) contradicts(a *agent, at position) bool {
	ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
	defer cancel()
	_, err := c.client.Sync(ctx, a.addr(), at.Position, 1)
	return errors.Is(err, awa.ErrDiverged)
}

// conflicts reports whether an agent's list, which is at own, conflicts with the list at other.
func (c *chaos) conflicts(a *agent, own, other position) bool {
	return own != other && (own.History != other.History || c.contradicts(a, other))
}

// neverOKWhileDifferent looks for two lists that contradict each other, and asks check_awa.
// It must not say OK if they still do so afterwards.
func (c *chaos) neverOKWhileDifferent() {
	all := c.positions()
	for a, own := range all {
		for b, other := range all {
			if !c.conflicts(a, own, other) {
				continue
			}
			unaware := c.isUnaware(a, time.Now())
			got := c.ask(a)
			if unaware && !got.lists(b.name) { // its snapshot is older than b, and b may not have called yet
				continue
			}
			now := c.positions()
			own, answers := now[a]
			still := answers && now[b] == other && c.conflicts(a, own, other)
			if !still {
				continue
			}
			c.differ++
			if got.State == 0 {
				c.t.Errorf("the lists of %s (%v) and %s (%v) differ, and check_awa says OK: %s", a.name, own, b.name,
					other, got.Text)
			}
			return
		}
	}
}

// lists reports whether the answer has a node.
func (a answer) lists(name string) bool {
	return slices.ContainsFunc(a.Nodes, func(n nodeAnswer) bool { return n.Name == name })
}

// awaitSame waits until all lists are the same and no agent reports a problem. It returns the list.
func (c *chaos) awaitSame() awa.ChangeSet {
	c.t.Helper()
	first := c.agents[0]
	testaid.Await(c.t, 2*time.Minute, func() error {
		c.collectSetAside(c.agents...)
		all := c.positions()
		if len(all) < len(c.agents) {
			return errors.New("an agent does not answer")
		}
		for _, a := range c.agents {
			if all[a] != all[first] {
				return fmt.Errorf("%s has %v, and %s has %v", first.name, all[first], a.name, all[a])
			}
			for _, health := range c.ask(a).Health {
				normal := health.Code == string(awa.LastMajority) && len(c.agents) < 3
				if !normal {
					return fmt.Errorf("%s says %s of %s", a.name, health.Code, health.Agent)
				}
			}
		}
		return nil
	})
	final := c.listOf(first)
	for _, a := range c.except(first) {
		if list := c.listOf(a); list.Digest != final.Digest || list.History != final.History {
			c.t.Errorf("the lists of %s and %s differ", a.name, first.name)
		}
	}
	return final
}

// listOf returns all changes of an agent's list.
func (c *chaos) listOf(a *agent) awa.ChangeSet {
	c.t.Helper()
	list, err := backup.Read(c.backup(a))
	testaid.NoError(c.t, err)
	return list
}

// nodeAt returns a node of an agent's list. The error is awa.ErrUnknownNode if the list lacks it.
func (c *chaos) nodeAt(a *agent, name string) (awa.Node, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitMost)
	defer cancel()
	list, err := c.client.Nodes(ctx, a.addr())
	if err != nil {
		return awa.Node{}, err
	}
	i := slices.IndexFunc(list.Nodes, func(n awa.Node) bool { return n.Name == name })
	if i < 0 {
		return awa.Node{}, awa.Faultf(awa.ErrUnknownNode, "the list of %s has no node %s", a.name, name)
	}
	return list.Nodes[i], nil
}
