package web

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// silence sets one silence on a node, which ends an hour after now.
func silence(n *awa.NodeStatus, now time.Time, s awa.Silence) {
	s.Until = now.Add(time.Hour)
	n.Node = n.Node.WithSilences([]awa.Silence{s})
}

func TestNodePage_silence(t *testing.T) {
	const end = "End this silence on web1 awa-agent node maintain db2 --only disk --off"
	disk := awa.Silence{Code: "CHECK:disk", State: awa.CheckCritical, Reason: evil}
	for name, test := range map[string]struct {
		silence   awa.Silence
		change    func(*nodeScene)
		want, not []string
	}{
		"a failing check": {silence: disk, want: []string{"✓ db2 is online with 1 silenced problem",
			"disk silenced until 10:42: " + evil + " The disk check on db2 is critical. DISK CRITICAL - free space", end,
			"disk Critical (silenced) 37 min", "End its maintenance on web1 awa-agent node maintain db2 --off"},
			not: []string{"--for 1d"}},
		"a full file system": {silence: awa.Silence{Code: awa.FileSystemFull},
			change: func(s *nodeScene) {
				s.db2().Disks = map[awa.HealthCode]string{awa.FileSystemFull: "/srv has no space left"}
			},
			want: []string{"FILESYSTEM_FULL silenced until 10:42", "/srv has no space left", "--only FILESYSTEM_FULL --off",
				"✕ db2 is online, but its disk check is critical", "db2 --only disk --for 1d"}},
		"in advance": {silence: awa.Silence{Code: "CHECK:load"}, want: []string{"load silenced until 10:42",
			"db2 doesn't report this problem now.", "--only load --off"}, not: []string{"silenced problem", "(silenced)"}},
		"worse than the silence": {silence: awa.Silence{Code: "CHECK:disk", State: awa.CheckWarning},
			want: []string{"✕ db2 is online, but its disk check is critical", "disk (warning) silenced until",
				"has become worse", end},
			not: []string{"silenced problem", "(silenced)"}},
		"dead": {silence: disk, change: func(s *nodeScene) { s.kill(s.db2()) }, want: []string{"✕ db2 is offline", end}},
		"read-only list": {silence: disk, change: func(s *nodeScene) { s.status.Voters = []string{"web1", "app1"} },
			want: []string{"disk silenced until"}, not: []string{"maintain "}},
		"expired": {silence: disk, change: func(s *nodeScene) { silence(s.db2(), s.ago(time.Hour), disk) },
			want: []string{"✕ db2"}, not: []string{"silenced"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := withFullDisk()
			silence(s.db2(), s.now, test.silence)
			if test.change != nil {
				test.change(s)
			}
			c := s.serve(t)("node=db2")
			assertNodePage(t, c, test.want, test.not)
			if strings.Contains(string(c.Body), "<script") {
				t.Error("the page has a script")
			}
		})
	}
}

func TestOverview_silence(t *testing.T) {
	for name, test := range map[string]struct {
		nodes     int
		state     awa.CheckState
		want, not []string
	}{
		"silenced": {3, awa.CheckWarning, []string{"✓ All 3 nodes are online with 1 silenced problem",
			"app002 Silenced raid (warning) silenced until 10:42: " + evil, "Local checks 1 silenced"}, []string{"--only"}},
		"large cluster": {200, awa.CheckWarning, []string{"app002 Silenced raid (warning) silenced until 10:42"}, nil},
		"in advance":    {3, awa.CheckOK, []string{"raid (warning) silenced until 10:42"}, []string{"Silenced", "1 silenced"}},
		"worse": {3, awa.CheckCritical, []string{"✕ The raid check on app002 is critical", "app002 Critical: raid",
			"app002 --only raid --for 1d"}, []string{"Silenced", "1 silenced"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(test.nodes, 10)
			s.Nodes[1].Checks = []awa.CheckResult{{Name: "raid", State: test.state}}
			silence(&s.Nodes[1], s.now, awa.Silence{Code: "CHECK:raid", State: awa.CheckWarning, Reason: evil})
			body := s.visitor(t)()
			assertNodePage(t, server.Content{Body: []byte(body)}, test.want, test.not)
			if strings.Contains(body, "<script") {
				t.Error("the page has a script")
			}

			live := func(awa.StatusQuery) (awa.ClusterStatus, error) { return s.ClusterStatus, nil }
			clock := func() time.Time { return s.now }
			c, err := New(Config{Ready: func() error { return nil }, Live: live, Clock: clock})["/check"](nil)
			testaid.NoError(t, err)
			if c.Unhealthy != (test.state == awa.CheckCritical) {
				t.Errorf("/check answers %s", c.Body)
			}
		})
	}
}

func TestEventState_silenceIsNeitherMaintenanceNorRecovery(t *testing.T) {
	for _, kind := range []awa.EventKind{awa.EventSilenced, awa.EventSilenceEnded} {
		if got := eventState(awa.Event{Kind: kind, Code: "CHECK:raid"}); got != page.Noted {
			t.Errorf("%s has the state %q", kind, got)
		}
	}
}
