package awatest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"are-we-alive/pkg/awa"
)

// outcomes records the reply that the client got for each edit.
type outcomes struct {
	mu   sync.Mutex
	keys map[string]*account // by idempotency key
}

// account is the record of all attempts with one idempotency key.
type account struct {
	acked   uint64   // the acknowledged id; 0 if never acknowledged
	node    awa.Node // the node in the acknowledgment
	unknown bool     // an attempt may have been applied
	refused error    // the last refusal
}

// Edit sends an edit to an agent over HTTP, adding an idempotency key if it has none. The reply is
// recorded and checked at the end of the test. An acknowledged edit must be in the list once, with
// the returned id. A refused edit must be absent. An edit with an unknown outcome may appear at
// most once.
func (c *Cluster) Edit(ctx context.Context, i int, e awa.Edit) (uint64, awa.Node, error) {
	if e.Key == "" {
		e.Key = awa.NewUID()
	}
	id, node, err := c.client.Edit(ctx, c.Addr(i), e, 0)
	if problem := c.outcomes.record(e.Key, id, node, err); problem != nil {
		c.t.Errorf("edit %s at agent %d: %v", e.Data, i, problem)
	}
	return id, node, err
}

// Acknowledged returns the number of edits acknowledged so far.
func (c *Cluster) Acknowledged() int {
	c.outcomes.mu.Lock()
	defer c.outcomes.mu.Unlock()
	n := 0
	for _, a := range c.outcomes.keys {
		if a.acked != 0 {
			n++
		}
	}
	return n
}

// record records a reply, and returns an error if it contradicts an earlier one.
func (l *outcomes) record(key string, id uint64, node awa.Node, err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.keys[key]
	if a == nil {
		a = new(account)
		l.keys[key] = a
	}
	switch {
	case err == nil && a.acked != 0 && a.acked != id:
		return fmt.Errorf("it was acknowledged as change %d before, and as change %d now", a.acked, id)
	case err == nil && id == 0:
		return errors.New("it was acknowledged without an id")
	case err == nil:
		a.acked, a.node = id, node
	case Unknown(err):
		a.unknown = true
	default:
		a.refused = err
	}
	return nil
}

// Unknown reports whether an edit that failed with err may still have been applied.
func Unknown(err error) bool {
	var lost *awa.PingError
	return errors.Is(err, awa.ErrUnknownOutcome) || errors.As(err, &lost) && lost.Stage == awa.StageReply
}

// check compares a list with the replies that the clients got.
func (l *outcomes) check(changes []awa.Change) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	made := map[string]awa.Change{}
	for _, c := range changes {
		if other, twice := made[c.Key]; twice && c.Key != "" {
			return fmt.Errorf("changes %d and %d are of the same edit", other.ID, c.ID)
		}
		made[c.Key] = c
	}
	for key, a := range l.keys {
		c, there := made[key]
		switch {
		case a.acked != 0 && !there:
			return fmt.Errorf("change %d was acknowledged and is lost", a.acked)
		case a.acked != 0 && c.ID != a.acked:
			return fmt.Errorf("an edit was acknowledged as change %d and is change %d", a.acked, c.ID)
		case a.acked == 0 && !a.unknown && there:
			return fmt.Errorf("change %d was refused to its client: %w", c.ID, a.refused)
		}
		if a.acked == 0 || c.Action == awa.Delete {
			continue
		}
		n, _, _, err := c.Node()
		if err != nil {
			return err
		}
		if was, told := toJSON(n), toJSON(a.node); was != told {
			return fmt.Errorf("change %d made %s, and its client was answered %s", c.ID, was, told)
		}
	}
	return nil
}

// toJSON returns v as JSON, for comparisons.
func toJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// CreateEdit returns an edit that adds a node at an unused address.
func CreateEdit(name string) awa.Edit {
	return edit(awa.Create, map[string]any{"name": name, "host": "127.0.0.1", "port": 1})
}

// UpdateEdit returns an edit that replaces a node with n.
func UpdateEdit(n awa.Node) awa.Edit { return edit(awa.Update, n) }

// DeleteEdit returns an edit that removes a node.
func DeleteEdit(id uint64) awa.Edit { return edit(awa.Delete, map[string]any{"id": id}) }

func edit(a awa.Action, data any) awa.Edit {
	return awa.Edit{Action: a, Data: []byte(toJSON(data)), Key: awa.NewUID()}
}

// EditWithRetry is like Edit, but retries while there is no majority or the outcome is unknown, as during
// an election.
func (c *Cluster) EditWithRetry(i int, e awa.Edit) (id uint64, n awa.Node, err error) {
	if e.Key == "" {
		e.Key = awa.NewUID()
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	for {
		id, n, err = c.Edit(ctx, i, e)
		if err == nil || ctx.Err() != nil || !Unknown(err) && !errors.Is(err, awa.ErrNoMajority) {
			return id, n, err
		}
	}
}

// MustEdit is like EditWithRetry, but fails the test on an error.
func (c *Cluster) MustEdit(i int, e awa.Edit) (uint64, awa.Node) {
	c.t.Helper()
	id, n, err := c.EditWithRetry(i, e)
	if err != nil {
		c.t.Fatalf("edit %s at agent %d: %v", e.Data, i, err)
	}
	return id, n
}

// Forget discards the recorded replies. Use it in tests that restore the list from a backup.
func (c *Cluster) Forget() {
	c.outcomes.mu.Lock()
	defer c.outcomes.mu.Unlock()
	clear(c.outcomes.keys)
}
