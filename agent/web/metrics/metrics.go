// Package metrics exports an agent's view of the cluster as Prometheus metrics, and the node list as service
// discovery targets. This package is for the agent only.
//
// It owns the metric and label names, which users' alerts and dashboards depend on. It does not use the network: it
// takes a status and returns a response body. No other package uses client_golang.
package metrics

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"are-we-alive/agent/notify/attempts"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// ContentType is the media type of what Text returns.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// Scope selects the healthy nodes that get per-node metrics. With AllNodes, n agents export n × n series.
type Scope string

// The values of Scope.
const (
	AllNodes Scope = "all"
	OwnNode  Scope = "own" // only the agent's own node
	NoNodes  Scope = "none"
)

// includes reports whether n is in the scope of the named agent.
func (scope Scope) includes(n awa.Node, agent string) bool {
	return scope != NoNodes && (scope != OwnNode || n.Key() == awa.NameKey(agent))
}

// exportedNodes returns the nodes in scope and those with a finding. A dead node can't export its own status.
func (s scrape) exportedNodes(findings []diagnosis.Finding) (nodes []awa.NodeStatus) {
	hasFinding := map[uint64]bool{}
	for _, f := range findings {
		for _, n := range f.Concerned() {
			hasFinding[n.ID] = true
		}
	}
	for _, n := range s.Nodes {
		if n.Verdict != awa.Online || hasFinding[n.Node.ID] || s.Scope.includes(n.Node, s.Agent) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Options select what Text exports.
type Options struct {
	Scope Scope
	// OmitsLabels leaves out the nodes' own labels and measured_by, so that a node's series differ only in "node".
	OmitsLabels bool
	// Paths are the agent's own paths, which give the metrics of the lines between sites.
	Paths []awa.Path
	// Attempts counts the agent's notifications, by scheme.
	Attempts map[string]attempts.Count
}

// Text returns all metrics in Prometheus' text format: those of the last background sweep, and the usual ones of Go
// and of the process. The Cluster of status is "" while the agent has no list, and its SweptAt is zero until the first
// sweep ends. now decides whether a maintenance or a silence has ended.
func Text(status awa.ClusterStatus, now time.Time, o Options) ([]byte, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		scrape{ClusterStatus: status, Options: o, now: now},
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	families, err := registry.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather metrics: %w", err)
	}
	var b bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&b, f); err != nil {
			return nil, fmt.Errorf("write metrics: %w", err)
		}
	}
	return b.Bytes(), nil
}

// scrape is a status, the time at which it is shown, and where its metrics go.
type scrape struct {
	awa.ClusterStatus
	Options
	now time.Time
	to  chan<- prometheus.Metric
	// nodeLabels has the result of labelsOf, by node name.
	nodeLabels map[string]prometheus.Labels
}

// Describe implements prometheus.Collector. It describes nothing, because the status decides which metrics exist.
func (scrape) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s scrape) Collect(to chan<- prometheus.Metric) {
	s.to = to
	s.nodeLabels = map[string]prometheus.Labels{}
	for _, n := range s.Nodes {
		if !s.OmitsLabels {
			s.nodeLabels[n.Node.Name] = labelsOf(n.Node)
		}
	}
	s.agent()
	s.attempts()
	findings := diagnosis.Diagnose(s.ClusterStatus, s.now)
	derived := derivedFindings(findings)
	s.findings(findings)
	s.silenced(findings)
	s.plannedStops(findings)
	s.health(derived)
	s.blamed(derived)
	s.brokenPaths(derived)
	s.lines()
	s.cluster()
	nodes := s.exportedNodes(findings)
	s.statuses(nodes)
	s.alive(nodes)
	s.answers(nodes)
	s.websites(nodes)
	s.ownLine(findings)
	s.lossesAndCrashes(nodes)
}

// gauge is a metric family. It appears only if it gets a value.
type gauge struct {
	name, help string
	labels     []string
	plain      *prometheus.Desc // of the series that have no other labels
	nodeLabels map[string]prometheus.Labels
	to         chan<- prometheus.Metric
}

// gauge returns a family. Names include their base unit, following https://prometheus.io/docs/practices/naming/.
func (s scrape) gauge(name, help string, labels ...string) gauge {
	return gauge{name, help, labels, prometheus.NewDesc(name, help, labels, nil), s.nodeLabels, s.to}
}

// set adds a metric with the values of the family's labels. If these name a node or a peer, the metric gets its labels too.
func (g gauge) set(value float64, labels ...string) { g.setWith(nil, value, labels...) }

// setWith is like set, with more labels for this metric.
func (g gauge) setWith(more prometheus.Labels, value float64, labels ...string) {
	added := prometheus.Labels{}
	add := func(prefix string, labels prometheus.Labels) {
		for name, text := range labels {
			added[prefix+name] = validText(text)
		}
	}
	add("", more)
	for i, name := range g.labels {
		switch name {
		case "node":
			add("", g.nodeLabels[labels[i]])
		case "peer":
			add("peer_", g.nodeLabels[labels[i]])
		}
		labels[i] = validText(labels[i])
	}
	desc := g.plain
	if len(added) > 0 {
		desc = prometheus.NewDesc(g.name, g.help, g.labels, added)
	}
	m, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	if err != nil {
		m = prometheus.NewInvalidMetric(desc, err)
	}
	g.to <- m
}

// validText returns a label value as valid UTF-8. One bad value would fail the scrape and hide every node.
func validText(value string) string { return strings.ToValidUTF8(value, "\uFFFD") }
