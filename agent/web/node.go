package web

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

const (
	// nodeOutages is how many outages a node's page lists, and allNodeOutages how many after the reader asks for more.
	nodeOutages    = 10
	allNodeOutages = 500
	// nodeSpans limits the spans on the timeline of a young node.
	nodeSpans = 400
	// pingWithin is how long a node's page waits for its ping.
	pingWithin = 300 * time.Millisecond
)

// errNoNode comes with the page for a name that is not on the node list.
var errNoNode = errors.New("no node has this name")

// nodePage returns the page of the node that q names, or a page that says why there is none.
func (p *pages) nodePage(s *snapshot, q page.Query) ([]byte, error) {
	i := s.indexOf(q.Node)
	if i < 0 {
		return p.missingNodePage(s, q)
	}
	status := s.status
	if fresh, ok := p.pingIfSkipped(status.Nodes[i]); ok {
		status.Nodes = slices.Clone(status.Nodes)
		status.Nodes[i] = fresh
	}
	query := events.Query{Period: time.Duration(page.NodeRange(q)), Days: true, Spans: nodeSpans, Outages: nodeOutages}
	if q.AllEvents {
		query.Outages = allNodeOutages
	}
	history, err := p.agent.Events.History(status.Nodes[i:i+1], query)
	if err != nil {
		return nil, fmt.Errorf("read the events: %w", err)
	}
	n := status.Nodes[i].Node
	q.Node = n.Name
	rules, _, _ := report.Settings{}.Parse() // the defaults are valid
	result := report.Evaluate(status, report.Selection{Names: []string{n.Name}}, rules, s.now)
	result.Cached = true
	title, _ := result.NodeTitle()
	frame := s.frame(q, result.State, title)
	frame.Elsewhere = s.problemsBesides(n.Name)
	data := page.NodeData{Frame: frame, Result: result, History: history.Nodes[n.ID], ReadOnly: s.result.IsReadOnly()}
	if len(n.Silences(s.now)) > 0 { // saves a second diagnosis of all nodes
		data.Silenced = silencedProblems(status, s.now)[n.Name]
	}
	isLongList := awa.CountAgents(status.Nodes) > awa.WatchAllMost // not worth a call to every agent
	if n.Kind() == awa.KindAgent && !isLongList {
		data.Paths = p.withMesh(result).Matrix().Paths
	}
	return page.RenderNode(data)
}

// indexOf returns the index of a node in the status, or -1. It ignores case.
func (s *snapshot) indexOf(name string) int {
	return slices.IndexFunc(s.status.Nodes, func(n awa.NodeStatus) bool { return n.Node.Key() == awa.NameKey(name) })
}

// isListed reports whether the node list has a name. It ignores case.
func (p *pages) isListed(name string) bool {
	return slices.ContainsFunc(p.agent.List.Nodes(), func(n awa.Node) bool { return n.Key() == awa.NameKey(name) })
}

// missingNodePage returns the page for a name that the last sweep doesn't have.
func (p *pages) missingNodePage(s *snapshot, q page.Query) ([]byte, error) {
	frame := s.frame(q, report.Unknown, q.Node+" is not checked yet")
	frame.Elsewhere = s.problemsBesides(q.Node)
	if p.isListed(q.Node) {
		return page.RenderBand(frame)
	}
	body, err := page.RenderNoNode(frame)
	return body, cmp.Or(err, errNoNode)
}

// pingTTL lets all visitors together cause ten pings a second at most, in a tenth of the time.
func pingTTL(took time.Duration) time.Duration { return max(100*time.Millisecond, 10*took) }

// pingIfSkipped pings an online agent that the last sweep left to other agents, as most of a long list are. Only its
// answer has its local checks. ok is false if there is no new status.
func (p *pages) pingIfSkipped(n awa.NodeStatus) (fresh awa.NodeStatus, ok bool) {
	if n.Verdict != awa.Online || n.Node.Kind() != awa.KindAgent || n.Self != nil {
		return fresh, false
	}
	ping := func() (awa.ClusterStatus, error) {
		return p.agent.Live(awa.StatusQuery{Nodes: []string{n.Node.Name}, Within: pingWithin})
	}
	status, err := p.pinged.get(pingTTL, ping)
	if err != nil || len(status.Nodes) != 1 {
		return fresh, false
	}
	fresh = status.Nodes[0]
	return fresh, fresh.Node.ID == n.Node.ID && fresh.Verdict == awa.Online
}

// problemsBesides says what else is wrong in the cluster: "2 other nodes have problems". It is "" if nothing is.
func (s *snapshot) problemsBesides(name string) string {
	others := map[string]bool{}
	ofCluster := false
	for _, f := range s.result.Findings() {
		if f.State == report.OK {
			continue
		}
		ofCluster = ofCluster || len(f.Nodes) == 0
		for _, other := range f.Nodes {
			others[awa.NameKey(other)] = true
		}
	}
	delete(others, awa.NameKey(name))
	switch {
	case len(others) > 1:
		return words.Count(len(others), "other node") + " have problems"
	case len(others) == 1:
		return "1 other node has a problem"
	case ofCluster:
		return "the cluster has a problem"
	}
	return ""
}
