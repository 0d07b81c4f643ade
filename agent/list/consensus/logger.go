package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/ratelog"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLogger forwards raft's log lines to slog and replaces uids with node names. Raft repeats itself
// while a voter is offline and logs its own shutdown as an error. So real errors become warnings, each
// at most once a minute, and all other lines are debug output. The Replica logs who leads and who
// votes.
type raftLogger struct {
	log     *slog.Logger
	name    func(uid string) string
	limiter *ratelog.Limiter
}

func newRaftLogger(log *slog.Logger, name func(uid string) string) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(&raftLogger{log, name, &ratelog.Limiter{}})
	return l
}

// Accept implements hclog.SinkAdapter.
func (l *raftLogger) Accept(_ string, severity hclog.Level, msg string, args ...any) {
	level := slog.LevelDebug
	if severity == hclog.Trace {
		return
	}
	if severity < hclog.Error && !l.log.Enabled(context.Background(), level) {
		return
	}
	args = l.withNames(args)
	kind := msg
	if node, err := unreachableNode(args); err != nil { // one message for all kinds of request
		msg = "can't reach a voter"
		args = []any{"node", node, "error", err}
		kind = msg + " " + node
	} else {
		msg = "raft: " + msg
	}
	if severity == hclog.Error && !isHarmless(kind, args) {
		if _, ok := l.limiter.Allow(kind); ok {
			level = slog.LevelWarn
		}
	}
	l.log.Log(context.Background(), level, msg, args...)
}

// withNames returns the arguments of a message with the names of agents in place of their uids.
func (l *raftLogger) withNames(args []any) []any {
	all := slices.Clone(args)
	for i, arg := range args {
		switch uid := arg.(type) {
		case raft.Server:
			all[i] = l.name(string(uid.ID))
		case raft.ServerID, raft.ServerAddress:
			all[i] = l.name(fmt.Sprint(uid))
		}
	}
	return all
}

// unreachableNode returns the node and the error from a message's arguments, if the error is a failure to
// reach that node.
func unreachableNode(args []any) (node string, err error) {
	for i := 0; i+1 < len(args); i += 2 {
		switch args[i] {
		case "peer", "target":
			node, _ = args[i+1].(string)
		case "error":
			err, _ = args[i+1].(error)
		}
	}
	if _, ok := errors.AsType[*awa.PingError](err); !ok || node == "" {
		return "", nil
	}
	return node, err
}

// isHarmless reports whether an error that raft logs is harmless: an entry replaced by a snapshot, a
// connection closed because an agent stopped, or a snapshot of an unchanged list.
func isHarmless(msg string, args []any) bool {
	switch msg {
	case "failed to get log", "failed to decode incoming command", "failed to accept connection":
		return true
	case "failed to take snapshot":
		return slices.Contains(args, any(raft.ErrNothingNewToSnapshot))
	}
	return false
}
