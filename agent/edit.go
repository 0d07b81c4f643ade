package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backoff"
)

// editTries is how often a command sends one edit whose answer is lost. Its
// key makes that safe: an edit that was made already answers as it did then.
const editTries = 3

// editConflicts is how often a command reads a node again because somebody else
// has just changed it.
const editConflicts = 10

// newPauses returns the pauses before something is tried again. They are random, so that
// commands which got into each other's way don't meet again.
func newPauses() *backoff.Backoff { return backoff.New(50*time.Millisecond, time.Second) }

// nodeEdit is an edit that a command asks for.
type nodeEdit struct {
	action    awa.Action
	fields    map[string]any
	ifChanged uint64
}

// made is an edit that was made.
type made struct {
	change uint64   // 0 when the node was like that already, so that none was needed
	node   awa.Node // as it is now, or as it was before a DELETE
}

// parse returns the edit as it is sent.
func (e nodeEdit) parse() (awa.ParsedEdit, error) {
	e.fields["by"] = editor()
	b, err := json.Marshal(e.fields)
	if err != nil {
		return awa.ParsedEdit{}, err
	}
	p, err := awa.Edit{Action: e.action, Data: b, Key: awa.NewUID(), IfChanged: e.ifChanged}.Parse()
	if err != nil {
		return awa.ParsedEdit{}, usageError{err}
	}
	return p, nil
}

// edit makes an edit at an agent.
func (e nodeEdit) edit(ctx context.Context, client *api.Client, addr string) (made, error) {
	p, err := e.parse()
	if err != nil {
		return made{}, err
	}
	id, node, err := sendEdit(ctx, client, addr, p.Edit())
	return made{id, node}, err
}

// print prints what was made: as a sentence, or as JSON, which has no id when nothing was changed.
func (t target) print(std streams, m made, sentence string) error {
	if t.Output == "json" {
		answer := map[string]any{}
		if m.change > 0 {
			answer["id"] = m.change
		}
		if m.change == 0 || m.node.Changed == m.change {
			answer["node"] = m.node
		}
		return printJSON(std.out, answer)
	}
	if m.change == 0 {
		_, err := fmt.Fprintf(std.out, "%s is like that already: nothing was changed.\n", printable(m.node.Name))
		return err
	}
	_, err := fmt.Fprintf(std.out, "%s (change %d).\n", printable(sentence), m.change)
	return err
}

// isAt is the sentence on a node that was added or changed.
func isAt(n awa.Node) string { return fmt.Sprintf("%s is node %d at %s", n.Name, n.ID, n.Addr()) }

// sendEdit sends an edit until its outcome is known, at most editTries times.
// Once an answer was lost, the edit may have been made whatever a later try is
// told: another agent may have answered that one, of another cluster even, or
// the first try may still be on its way. Only a success proves anything then,
// and a refusal of the edit as such, which every agent answers alike. All else is
// an error with awa.ErrUnknownOutcome.
func sendEdit(ctx context.Context, client *api.Client, addr string, e awa.Edit) (uint64, awa.Node, error) {
	var lost error // of the first try whose answer was lost
	for try, pauses := 1, newPauses(); ; try++ {
		id, node, err := client.Edit(ctx, addr, e, 0)
		switch {
		case err == nil:
			return id, node, nil
		case errors.Is(err, awa.ErrBadInput):
			return 0, awa.Node{}, err
		case lost == nil && !isLost(err):
			return 0, awa.Node{}, unsentError{err}
		case lost == nil:
			lost = err
		}
		if definite(err) || try == editTries || pauses.Wait(ctx) != nil {
			return 0, awa.Node{}, unknownOutcome(addr, lost)
		}
	}
}

// unsentError is the end of a command that has changed nothing.
type unsentError struct{ error }

// Unwrap returns the cause.
func (e unsentError) Unwrap() error { return e.error }

// isLost reports whether an edit was sent and nobody knows what became of it.
func isLost(err error) bool {
	var ping *awa.PingError
	return errors.Is(err, awa.ErrUnknownOutcome) || errors.As(err, &ping) && ping.Stage == awa.StageReply
}

// definite reports whether another try would get the same answer: an agent
// refused, or what answers is not one.
func definite(err error) bool {
	var fault *awa.Fault
	return errors.As(err, &fault) && !errors.Is(err, awa.ErrUnknownOutcome) && !errors.Is(err, awa.ErrNoMajority) &&
		!errors.Is(err, awa.ErrStopping)
}

// unknownOutcome is what a person reads when nobody knows whether an edit was made. lost is the error of
// the first try whose answer was lost.
func unknownOutcome(addr string, lost error) error {
	why := fmt.Sprintf("the agent at %s gave no definite answer (%v)", addr, lost)
	if errors.Is(lost, awa.ErrUnknownOutcome) { // its sentence is for a caller that has chosen the key of the edit
		why = fmt.Sprintf("the agent at %s did not learn in time whether a majority of the voters has it", addr)
	}
	return awa.Faultf(awa.ErrUnknownOutcome, "the change may have been made: %s. Repeat the command if awa-agent "+
		"node list doesn't show it", why)
}
