// Package web is what browsers, Prometheus and load balancers read: the page, /metrics, /sd, /check and /healthz. It
// owns their content and how long that is reused. It leaves HTTP to package server, the HTML to package page, and the
// text format to package metrics. This package is for the agent only.
package web

import (
	"context"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/web/metrics"
)

// Config is what the pages need of an agent. All fields but Watch and Nodes must be set.
type Config struct {
	Name func() string
	// Ready returns why the agent has not seen the nodes yet, or nil.
	Ready func() error
	// Live makes a sweep. Last returns the last background sweep.
	Live func(awa.StatusQuery) (awa.ClusterStatus, error)
	Last func() awa.ClusterStatus
	// Works returns why the agent itself does not work, or nil.
	Works  func(context.Context) error
	List   List
	Events *events.Log
	Clock  func() time.Time
	// Watch is the time between background sweeps.
	Watch time.Duration
	// Nodes says which nodes have their own metrics, see metrics.Of.
	Nodes string
}

// List is the node list.
type List interface {
	Meta() awa.Meta
	State() uint64
	ClusterName() string
	Nodes() []awa.Node
	// Page returns some of the changes after a state.
	Page(since uint64, limit int) ([]awa.Change, error)
}

var _ server.Web = (*Pages)(nil)

// Pages answers the requests of the web port. Only /check causes a sweep. It is safe for concurrent use.
type Pages struct {
	agent    Config
	exporter *metrics.Exporter
	checks   checks
	wellness wellness
	views    views
}

// New returns the Pages of an agent.
func New(a Config) *Pages {
	return &Pages{agent: a, exporter: metrics.New(a.Last, a.Clock, metrics.Of(a.Nodes)),
		checks: checks{agent: a}, wellness: wellness{look: a.Works}, views: newViews(a)}
}

// Page implements server.Web.
func (p *Pages) Page(query []server.Param) (server.PageResult, error) { return p.views.page(query) }

// Check implements server.Web.
func (p *Pages) Check(query []server.Param) (server.CheckResult, error) { return p.checks.check(query) }

// Healthy implements server.Web.
func (p *Pages) Healthy() error { return p.wellness.check() }

// Metrics implements server.Web.
func (p *Pages) Metrics() (body []byte, mediaType string, err error) {
	body, err = p.exporter.Text()
	return body, metrics.ContentType, err
}

// Targets implements server.Web. Before the first sweep the list may lack what
// was changed while this agent was down: the sweep finds out who has more.
func (p *Pages) Targets() ([]byte, error) {
	if err := p.agent.Ready(); err != nil {
		return nil, err
	}
	list := p.agent.List
	return metrics.Targets(list.Meta().Cluster, list.ClusterName(), list.Nodes(), p.agent.Clock())
}
