package watch_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
)

// A slow sweep doesn't overwrite the results of a sweep that began later, or forget a node that was added meanwhile.
func TestMonitor_Sweep_older_news_do_not_count(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		all := s.list
		s.list = all[:2]
		s.setReplies(all[1], blackHole)
		time.AfterFunc(900*ms, func() {
			s.setReplies(all[1], answers)
			s.list = all
			s.want("online in the newer sweep", countOnline(s.sweep()), 3)
		})
		st := s.sweep()[1]
		s.want("in the older sweep", st.Verdict, awa.Online)
		s.want("since", st.Since.Sub(s.began), 900*ms)
		for _, st := range s.sweep()[1:] {
			s.want(st.Node.Name+" is online since", st.Since.Sub(s.began), 900*ms)
		}
		s.wantLog(0, "")
	})
}

// Events are shown by their times, so a change is never dated before the one that it undoes.
func TestMonitor_Sweep_changes_keep_their_order(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		node := s.list[1]
		s.setReplies(node, refuses)
		s.sweep()
		s.setReplies(s.list[2], blackHole) // keeps each sweep waiting
		later := make(chan awa.NodeStatus)
		time.AfterFunc(100*ms, func() {
			s.setReplies(node, answers)
			s.sweep()
		})
		time.AfterFunc(200*ms, func() {
			s.setReplies(node, refuses)
			later <- s.sweep()[1]
		})
		back := s.sweep()[1]
		gone := <-later
		s.want("in the first sweep", back.Verdict, awa.Online)
		s.want("in the last sweep", gone.Verdict, awa.Offline)
		s.want("it went before it was back", gone.Since.Before(back.Since), false)
	})
}

// Each change is logged once. More than ten changes of one kind become one line with a count.
func TestMonitor_Sweep_log(t *testing.T) {
	withCluster(t, 40, func(s *scene) {
		logs := func(nodes []awa.Node, r reply, lines int, end string) {
			s.Helper()
			s.setAllReplies(nodes, r)
			s.sweep()
			s.wantLog(lines, end+"\n")
			advance(5 * time.Second)
		}
		const other = "another agent answers there: n1 of this cluster"
		const refused = `stage=connect error="connection refused" why="` + down + `"`
		start := strings.TrimPrefix(say.AgentDown.Advice("n3"), "On n3") + `"`
		logs(s.list[2:3], refuses, 1, `WARN msg="node is offline" node=n3 addr=10.0.0.3:25483 `+refused+
			` cause=agent_down remedy="On n3`+start)
		logs(s.list[2:3], refuses, 0, "")
		logs(s.list[2:3], answers, 1, `INFO msg="node is back online" node=n3 addr=10.0.0.3:25483 after=10s`)
		s.answerAs(s.list[1], selfOf(s.list[0]))
		logs(s.list[1:2], answers, 1, `WARN msg="node is not answering as expected" node=n2 `+
			`addr=10.0.0.2:25483 stage=reply error="`+other+`" why="reply: `+other+`" after=15s cause=other_agent `+
			`remedy="`+say.Of(diagnosis.OtherAgent).Advice("n2")+`."`)
		logs(s.list[10:20], refuses, 10, start)
		logs(s.list[20:31], refuses, 1, `WARN msg="many nodes are offline" `+
			`count=11 first="n21, n22, n23, n24, n25, n26, n27, n28, n29, n30"`)
	})
}

func TestMonitor_Seen(t *testing.T) {
	withCluster(t, 2, func(s *scene) {
		s.list[1].UID = ""
		s.want("seen before any sweep", s.remembers(s.list[0]), false)
		sees := func(r reply, want watch.Seen) {
			s.Helper()
			s.setReplies(s.list[0], r)
			s.sweep()
			advance(5 * time.Second) // time without a sweep doesn't count
			got, _ := s.w.Seen(s.list[0])
			s.want("seen", got, want)
		}
		sees(refuses, watch.Seen{})
		sees(refuses, watch.Seen{For: 5 * time.Second})
		back := time.Now()
		sees(answers, watch.Seen{Online: true, Answers: true, BackAt: back})
		sees(answers.delayed(ms),
			watch.Seen{Online: true, Answers: true, RTT: ms, For: 5001 * ms, AliveFor: 5001 * ms, BackAt: back})
		sees(refuses, watch.Seen{RTT: time.Millisecond, BackAt: back})
		s.want("seen without a uid", s.remembers(s.list[1]), false)
	})
}
