package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// nodeDetail is one line of the details of a node.
type nodeDetail struct {
	Name, Value string
	Aside       string // follows in small print
	URL         string // where Value leads, or ""
}

// details returns what is known about a node besides its status.
func (d NodeData) details(row report.Row) []nodeDetail {
	n := row.NodeStatus
	all := []nodeDetail{{Name: "Address", Value: n.Node.ShownAddr(), URL: LinkTo(n.Node)}}
	if n.Node.IsOutboundOnly() {
		all = outboundDetails(row)
	}
	if n.Node.Kind() == awa.KindAgent {
		all = append(all, d.agentDetails(row)...)
	} else {
		all = append(all, d.agentlessDetails(row)...)
	}
	if slices.Contains(d.Result.Status.Voters, n.Node.Name) {
		role := "Voter"
		if d.Result.Status.Leader == n.Node.Name {
			role = "Leader"
		}
		all = append(all, nodeDetail{Name: "Role", Value: role, Aside: "approves node list changes"})
	}
	if n.Node.Ephemeral != "" {
		all = append(all, nodeDetail{Name: "Temporary", Value: "Removed after " + n.Node.Ephemeral + " offline"})
	}
	return all
}

func outboundDetails(row report.Row) []nodeDetail {
	all := []nodeDetail{{Name: "Host", Value: row.NodeStatus.Node.Host, Aside: "outbound-only"}}
	if row.NodeStatus.Verdict == awa.Online {
		all = append(all, nodeDetail{Name: "Last report", Value: cmp.Or(row.Probed, "Just now")})
	}
	return all
}

func (d NodeData) agentlessDetails(row report.Row) []nodeDetail {
	n := row.NodeStatus.Node
	probe := nodeDetail{Name: "Checked by", Value: "Ping only"}
	website := n.Website()
	if website != nil {
		probe.Value = "GET request"
	} else if ports := n.TCP(); len(ports) > 0 {
		var numbers []string
		for _, port := range ports {
			numbers = append(numbers, port.String())
		}
		probe.Value = "TCP port " + words.Series(numbers, "or")
	}
	if row.Probed != "" {
		probe.Aside = "probed " + row.Probed
	}
	all := []nodeDetail{probe}
	if website != nil {
		all = append(all, d.websiteDetails(*website, row.NodeStatus.Web)...)
	}
	if from := n.From(); from != nil {
		all = append(all, nodeDetail{Name: "Watched from", Value: awa.CleanText(diagnosis.LabelsText(from))})
	}
	return append(all, nodeDetail{Name: "Local checks", Value: "None: it has no agent"})
}

// agentDetails returns the details that come with an agent's answer.
func (d NodeData) agentDetails(row report.Row) (all []nodeDetail) {
	n := row.NodeStatus
	self := n.Self
	switch {
	case n.Verdict != awa.Online: // any answer is from another agent
		unknown := "Unknown until it answers"
		return []nodeDetail{{Name: "Booted", Value: unknown}, {Name: "Agent", Value: unknown},
			{Name: "Local checks", Value: unknown}}
	case self == nil && len(n.Checks) > 0:
		return nil
	case self == nil:
		return []nodeDetail{{Name: "Local checks", Value: "Unknown: " + d.Agent + " has no direct answer from it"}}
	case self.IsOriginal():
		return []nodeDetail{{Name: "Agent", Value: "The original program"}}
	}
	byOwnClock := func(seconds int64) moment { return moment{d.Now, time.Unix(seconds, 0).Add(-n.Skew)} }
	if self.Booted != 0 {
		booted := byOwnClock(self.Booted)
		all = append(all, nodeDetail{Name: "Booted", Value: booted.Clock(), Aside: words.Ago(d.Now.Sub(booted.at)) + " ago"})
	}
	agent := nodeDetail{Name: "Agent", Value: awa.CleanText(self.Version)}
	if self.Started != 0 {
		agent.Aside = "started " + byOwnClock(self.Started).Clock()
	}
	all = append(all, agent)
	if n.Node.Name != d.Agent {
		all = append(all, nodeDetail{Name: "Clock", Value: d.clockText(n)})
	}
	if len(n.Checks) == 0 {
		all = append(all, nodeDetail{Name: "Local checks", Value: "None set up"})
	}
	if self.WebPort != 0 && n.Node.Name != d.Agent && !n.Node.IsOutboundOnly() {
		host, _, _ := strings.Cut(n.Node.Host, "%") // a zone is only meaningful on one server
		all = append(all, nodeDetail{Name: "Its own view", Value: "Status page on " + n.Node.Name,
			URL: "http://" + awa.Addr(host, self.WebPort) + "/"})
	}
	return all
}

// clockText says how far a node's clock is from this agent's.
func (d NodeData) clockText(n awa.NodeStatus) string {
	skew, known := diagnosis.CertainSkew(n)
	switch {
	case !known:
		return "Not measured"
	case skew < time.Second:
		most := n.Skew.Abs() + n.SkewError
		return fmt.Sprintf("Within %.1f s of %s", math.Ceil(most.Seconds()*10)/10, d.Agent)
	case n.Skew < 0:
		return words.Lasted(-n.Skew) + " behind " + d.Agent
	}
	return words.Lasted(n.Skew) + " ahead of " + d.Agent
}
