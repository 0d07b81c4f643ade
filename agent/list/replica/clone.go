package replica

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"are-we-alive/agent/list/consensus"
	"are-we-alive/pkg/awa"
)

// An agent that finds another process with its uid at its listed address runs on copied data, and records that in a
// marker file. Without the file it would take over the node when the original dies, and so hide that death. The file is
// removed when other agents find this process at the listed address, or with Config.TakeOver.

// copyMarkFile is the name of an empty file whose presence says that the data directory is a copy of another agent's.
const copyMarkFile = "is-copy"

// IsCopy reports whether this agent runs on a copy of another agent's data, and has seen that other agent running.
// Other agents must not take a copy's requests as a sign that the node is alive.
func (r *Replica) IsCopy() bool { return r.hasCopyMark.Load() }

func (r *Replica) loadCopyMark() {
	_, err := os.Stat(filepath.Join(r.cfg.Dir, copyMarkFile))
	r.hasCopyMark.Store(err == nil)
	if r.cfg.TakeOver {
		r.setCopyMark(false)
	}
}

// updateCloneMarker creates or removes the file that marks this agent as a copy of another, given who answered at this
// agent's listed address. This agent's own ping removes the file only if the list has no other agent, because a copy's
// /etc/hosts may resolve the original's name to the copy.
func (r *Replica) updateCloneMarker(results []probeResult) {
	seen := tallyOf(results)
	isAlone := len(r.list.Agents()) == 1
	anotherAnswers := slices.ContainsFunc(results, func(p probeResult) bool { return p.listedAgentAnswered && p.isFresh })
	leadsHere := slices.ContainsFunc(results, func(p probeResult) bool {
		return p.thisProcessAnswered && (isAlone || !p.ownPing)
	})
	switch {
	case anotherAnswers && seen.thisProcessAnswered == 0:
		r.setCopyMark(true)
	case leadsHere && seen.listedAgentAnswered == 0:
		r.setCopyMark(false)
	}
}

func (r *Replica) setCopyMark(isCopy bool) {
	if r.hasCopyMark.Swap(isCopy) == isCopy {
		return
	}
	path := filepath.Join(r.cfg.Dir, copyMarkFile)
	var err error
	if isCopy {
		err = os.WriteFile(path, nil, 0o600)
	} else {
		err = os.Remove(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.log.Warn("can't record whether this agent is a copy", "file", path, "error", err)
	}
}

// namesakeFile stores the uid of another agent with this agent's name that was seen running at the same time. The file
// proves that this agent is on a different server, and is not a reinstallation of that agent.
const namesakeFile = "namesake-of"

func (r *Replica) isNamesake(entry awa.Node) bool {
	uid, err := os.ReadFile(filepath.Join(r.cfg.Dir, namesakeFile))
	return err == nil && string(uid) == entry.UID
}

func (r *Replica) noteNamesake(entry awa.Node) {
	if r.isNamesake(entry) {
		return
	}
	path := filepath.Join(r.cfg.Dir, namesakeFile)
	if err := os.WriteFile(path, []byte(entry.UID), 0o600); err != nil {
		r.log.Warn("can't record that another server has this name", "file", path, "error", err)
	}
}

// A clone that boots while its original is off looks like a server with a new name and address, and takes the node.
// When the original returns, other agents give the node back to it. The original can't request that itself: if it is a
// voter, Raft's messages for it go to the clone.

// byOriginalsReturn is the author that the change history shows when a node is given back from a clone to its original.
const byOriginalsReturn = "the return of the original"

// returnNodeToOriginal moves node n back to addr, where the original agent runs again. It does so only if a clone with
// a different host name had moved the node away from addr.
func (r *Replica) returnNodeToOriginal(ctx context.Context, n awa.Node, addr string) {
	if _, holder := r.whoAnswers(ctx, n); !slices.Contains(holder.Health, awa.OtherName) {
		return
	}
	from, by := r.lastMove(n)
	if from != addr || by == byOriginalsReturn {
		return
	}
	host, port, _ := net.SplitHostPort(addr) // addr was on the list, so it is valid
	fields := map[string]any{"id": n.ID, "name": n.Name, "host": host, "port": port, "by": byOriginalsReturn}
	r.editNode(ctx, n, "gave a node back to its original, which a clone had replaced", awa.Update, fields)
}

// lastMove returns the address that a node had before its present one, and who changed it. Both are "" if unknown.
func (r *Replica) lastMove(node awa.Node) (from, by string) {
	var addr string
	err := consensus.EachChange(r.list, r.list.State(), func(c awa.Change) {
		if n, author, _, err := c.Node(); err == nil && n.ID == node.ID && n.Addr() != addr {
			from = addr
			by = author
			addr = n.Addr()
		}
	})
	if err != nil {
		return "", ""
	}
	return from, by
}
