package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/agent/cli/term"
	"are-we-alive/agent/list/backoff"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// editTries is how many times a command sends an edit whose answer is lost. The edit's key makes that safe: repeating
// an applied edit returns the original answer.
const editTries = 3

// editConflicts is how many times a command tries to edit a node that others keep changing.
const editConflicts = 10

// newPauses returns the backoff for retries. Pauses are random, so that conflicting commands don't collide again.
func newPauses() *backoff.Backoff { return backoff.New(50*time.Millisecond, time.Second) }

// nodeEdit is an edit that a command asks for.
type nodeEdit struct {
	action    awa.Action
	fields    map[string]any
	ifChanged uint64
}

// editResult is the result of a successful edit.
type editResult struct {
	change uint64   // 0 if the node needed no change
	node   awa.Node // as it is now, or as it was before a DELETE
}

// parse validates the edit and returns it ready to send.
func (e nodeEdit) parse() (awa.ParsedEdit, error) {
	p, err := nodeedit.Parse(e.action, e.fields, e.ifChanged)
	if err != nil {
		return awa.ParsedEdit{}, usageError{err}
	}
	return p, nil
}

// print prints m as a sentence or as JSON. The JSON has no id if nothing changed.
func (t target) print(std term.Streams, m editResult, sentence string) error {
	if t.Output == "json" {
		answer := map[string]any{}
		if m.change > 0 {
			answer["id"] = m.change
		}
		if m.change == 0 || m.node.Changed == m.change {
			answer["node"] = m.node
		}
		return term.PrintJSON(std.Out, answer)
	}
	if m.change == 0 {
		return term.Printf(std.Out, "%s is already up to date: nothing was changed.\n", m.node.Name)
	}
	return term.Printf(std.Out, "%s (change %d).\n", sentence, m.change)
}

// locationText describes a node that was added or changed.
func locationText(n awa.Node) string {
	return fmt.Sprintf("%s is node %d at %s", n.Name, n.ID, n.ShownAddr())
}

// send sends the edit until its outcome is known, at most editTries times. After an answer is lost, a later error
// does not prove that the edit failed: it may come from another agent, even of another cluster, or the first try may
// still be in flight. Only success and awa.ErrBadInput, which every agent returns alike, are conclusive. Any other
// result becomes awa.ErrUnknownOutcome.
func (e nodeEdit) send(ctx context.Context, client *api.Client, addr string) (editResult, error) {
	p, err := e.parse()
	if err != nil {
		return editResult{}, err
	}
	var lost error // from the first try whose answer was lost
	pauses := newPauses()
	for try := 1; ; try++ {
		id, node, err := client.Edit(ctx, addr, p.Edit(), 0)
		isConclusive := err == nil || errors.Is(err, awa.ErrBadInput)
		noAnswerWasLost := lost == nil && !isLost(err)
		if isConclusive || noAnswerWasLost {
			return editResult{id, node}, err
		}
		if lost == nil {
			lost = err
		}
		if isDefinite(err) || try == editTries {
			return editResult{}, unknownOutcome(addr, lost)
		}
		if pauses.Wait(ctx) != nil {
			return editResult{}, unknownOutcome(addr, lost)
		}
	}
}

// isLost reports whether an edit was sent but its outcome is unknown.
func isLost(err error) bool {
	if errors.Is(err, awa.ErrUnknownOutcome) {
		return true
	}
	ping, ok := errors.AsType[*awa.PingError](err)
	return ok && ping.Stage == awa.StageReply
}

// isDefinite reports whether a retry would get the same answer: an agent refused, or the peer is not an agent.
func isDefinite(err error) bool {
	var fault *awa.Fault
	return errors.As(err, &fault) && !errors.Is(err, awa.ErrUnknownOutcome) && !errors.Is(err, awa.ErrNoMajority) &&
		!errors.Is(err, awa.ErrStopping)
}

// unknownOutcome returns the error to show for an edit that may or may not have been applied. lost is the error of the
// first try whose answer was lost.
func unknownOutcome(addr string, lost error) error {
	why := fmt.Sprintf("the agent at %s gave no definite answer (%v)", addr, lost)
	if errors.Is(lost, awa.ErrUnknownOutcome) { // its text is meant for API callers that choose the edit key
		why = fmt.Sprintf("the agent at %s timed out before a majority of the voters confirmed it", addr)
	}
	return awa.Faultf(awa.ErrUnknownOutcome, "the change may have been made: %s. Repeat the command if awa-agent "+
		"node list doesn't show it", why)
}
