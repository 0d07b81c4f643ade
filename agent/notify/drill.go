package notify

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Drill returns the messages that the agent of a status would send if the node with the index i lost power, and when it
// returns.
func Drill(status awa.ClusterStatus, i int, now time.Time) (alarm, recovery Message) {
	withVerdict := func(verdict awa.Verdict) story {
		st := status
		st.Cluster += " drill" // so that it doesn't close the node's real incident
		st.Nodes = slices.Clone(st.Nodes)
		st.Nodes[i].Verdict = verdict
		return story{status: st, now: now, isDrill: true}
	}
	f := diagnosis.Finding{Cause: diagnosis.NoAnswer, Severity: awa.SeverityCritical, Verdict: awa.Offline,
		Nodes: []awa.Node{status.Nodes[i].Node}, Observer: status.Agent, At: now}
	offline := withVerdict(awa.Offline)
	online := withVerdict(awa.Online)
	offline.alarms = []diagnosis.Finding{f}
	back := nodeEvent(&online.status.Nodes[i], awa.Event{}, now)
	online.ends = []end{{finding: f, event: back, lasted: time.Second, expected: true}}
	return newMessage(offline, nil, nil), newMessage(online, nil, nil)
}
