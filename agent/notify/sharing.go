package notify

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// Memory stores each channel's ledger across restarts.
type Memory interface {
	Notified(key string) ([]byte, error)
	SaveNotified(key string, b []byte) error
}

// ledgerKey precedes a channel's id in the key of its ledger.
const ledgerKey = "ledger "

const (
	// maxFetches is how many ledgers an agent fetches after a sweep. Agents pass on what they have fetched.
	maxFetches = 3
	// fetchWithin is how long a fetch may delay a message.
	fetchWithin = 2 * time.Second
)

// load reads the stored ledger. If there is none, it converts what a released version stored, and empties that, so that
// it is converted only once.
func (n *notifier) load(releasedKey string) error {
	store := n.agent.Store
	released, err := store.Notified(releasedKey)
	if err == nil && len(released) > len("[]\n") {
		n.ledger, err = decodeReleased(released)
		if err == nil {
			storeErr := store.SaveNotified(ledgerKey+n.id, n.ledger.encode())
			emptyErr := store.SaveNotified(releasedKey, []byte("[]\n"))
			return errors.Join(storeErr, emptyErr)
		}
	}
	stored, ledgerErr := store.Notified(ledgerKey + n.id)
	if ledgerErr == nil && len(stored) > 0 {
		n.ledger, ledgerErr = decodeLedger(stored)
	}
	return errors.Join(err, ledgerErr)
}

// update changes the ledger and stores it. Only send calls it.
func (n *notifier) update(change func(ledger) ledger) {
	l := change(n.currentLedger())
	digest := l.digest()
	n.mu.Lock()
	n.ledger = l
	n.digest = digest
	n.mu.Unlock()
	if err := n.agent.Store.SaveNotified(ledgerKey+n.id, l.encode()); err != nil {
		n.agent.Log.Warn("can't store which notifications were sent, and may repeat some", "error", err)
	}
}

func (n *notifier) currentLedger() ledger {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ledger
}

// exportLedger returns the ledger for another agent.
func (n *notifier) exportLedger() []byte { return ledger{sent: n.currentLedger().sent}.encode() }

// fetchLedgers merges the ledgers of the teammates whose ping answers show one that this agent has not seen.
func (n *notifier) fetchLedgers(ctx context.Context) {
	s := n.situation()
	if s.team.inReserve && !slices.ContainsFunc(s.subjects(), s.isOwn) {
		return
	}
	own, _, _ := n.status()
	merged := map[string]bool{"": true, own.Sent: true}
	fetches := 0
	for _, m := range slices.Concat(s.team.ahead, slices.Collect(maps.Values(s.team.mates))) {
		digest := m.channel.Sent
		if !n.isConfirmed && digest == own.Sent && m.answered() && m.hasCaughtUp() {
			n.isConfirmed = true
			n.update(func(l ledger) ledger { return l.confirmedAt(s.view.Now) })
		}
		if !m.answered() || merged[digest] {
			continue
		}
		switch {
		case n.merged[digest]:
			merged[digest] = true
		case fetches < maxFetches:
			fetches++
			merged[digest] = n.fetch(ctx, m)
		}
	}
	n.merged = merged
}

// fetch merges a teammate's ledger, and reports whether it could.
func (n *notifier) fetch(ctx context.Context, from teammate) bool {
	ctx, cancel := context.WithTimeout(ctx, fetchWithin)
	defer cancel()
	b, err := n.agent.Fetch(ctx, from.status.Node.Addr(), n.id)
	var theirs ledger
	if err == nil {
		theirs, err = decodeLedger(b)
	}
	if err != nil {
		n.agent.Log.Debug("can't fetch what another agent has sent", "agent", from.status.Node.Name, "error", err)
		return false
	}
	n.update(func(l ledger) ledger {
		now := n.agent.Clock()
		return l.withSent(slices.Collect(maps.Values(theirs.sent)), now).withOrphans(l, now)
	})
	return true
}
