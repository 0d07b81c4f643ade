package consensus

import (
	"errors"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// Only Raft's real errors become warnings. They show agent names, and appear at most once a minute for each
// unreachable agent.
func TestRaftLogger(t *testing.T) {
	var log testaid.Log
	l := newRaftLogger(slog.New(slog.NewTextHandler(&log, nil)), func(uid string) string { return "name-of-" + uid })
	refused := &awa.PingError{Stage: awa.StageConnect, Err: errors.New("connection refused")}
	l.Error("failed to heartbeat to", "peer", raft.ServerAddress("1"), "backoff time", time.Second, "error", refused)
	l.Error("failed to appendEntries to", "peer", raft.Server{ID: "1", Address: "1"}, "error", refused)
	l.Error("failed to make requestVote RPC", "target", raft.Server{ID: "2", Address: "2"}, "error", refused, "term", 7)
	l.Error("failed to heartbeat to", "peer", raft.ServerAddress("1"), "backoff time", time.Second, "error", io.EOF)
	l.Warn("an election")
	l.Error("failed to accept connection") // raft logs this at every shutdown
	l.Error("failed to take snapshot", "error", raft.ErrNothingNewToSnapshot)
	l.Error("half of a pair", "error")
	want := `WARN "can't reach a voter" node=name-of-1 error="connect: connection refused"
WARN "can't reach a voter" node=name-of-2 error="connect: connection refused"
WARN "raft: failed to heartbeat to" peer=name-of-1 "backoff time"=1s error=EOF
WARN "raft: half of a pair" !BADKEY=error
`
	got := regexp.MustCompile(`time=\S+ level=`).ReplaceAllString(log.String(), "")
	got = strings.ReplaceAll(got, "msg=", "")
	if got != want {
		t.Errorf("it logged\n%s", got)
	}
}
