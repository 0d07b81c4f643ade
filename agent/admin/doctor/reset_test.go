package doctor

import (
	"context"
	"os"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestLook_resetsADamagedAgentOnlyIfThatIsSafe(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*world, *Server)
		want   string // DIR is the data directory
	}{
		"a service": {func(*world, *Server) {},
			"move DIR on web1 aside, and get the node list from web2: " +
				"systemctl stop awa-agent; mv DIR DIR.damaged; awa-agent join 127.1.0.3:7\n"},
		"no other leader": {func(w *world, _ *Server) { w.leader = "web1" }, "first read " + awa.LostServersPage + ": \n"},
		"no other agent answers": {func(w *world, _ *Server) { w.fails["web2"] = connect(timeoutError{}) },
			"first read " + awa.LostServersPage + ": \n"},
		"no service": {func(_ *world, s *Server) { s.Run = nil }, awa.SeeReset + ": \n"},
		"a shared directory": {func(_ *world, s *Server) { testaid.NoError(t, os.Mkdir(s.DataDir+"/postgresql", 0o700)) },
			awa.SeeReset + ": \n"},
		"an unreadable configuration": {func(_ *world, s *Server) { s.Denied = true }, "reset the agent: sudo awa-agent doctor\n"},
	} {
		w := newWorld(2)
		w.leader = "web2"
		w.health = []awa.Condition{awa.DataDamaged.Condition("web1")}
		s := w.server(t)
		s.Run = func(context.Context, string, ...string) string { return "" }
		test.change(w, &s)
		got := strings.ReplaceAll(print(nodeList(t.Context(), newExam(t.Context(), s))), s.DataDir, "DIR")
		if !strings.HasSuffix(got, test.want) {
			t.Errorf("%s: got %q, want it to end with %q", name, got, test.want)
		}
	}
}

// The other agents send the administrator to doctor for as long as the file exists.
func TestLook_showsChangesThatWereSavedLongAgo(t *testing.T) {
	w := newWorld(2)
	w.health = []awa.Condition{awa.SetAside.Condition("web1")}
	found := nodeList(t.Context(), newExam(t.Context(), w.server(t)))
	if len(found) != 1 || !found[0].Warning || !strings.Contains(found[0].Text, string(awa.SetAside)) {
		t.Errorf("got %q, want a warning about %s", print(found), awa.SetAside)
	}
}
