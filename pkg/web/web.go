// Package web provides the endpoints for browsers, Prometheus and load balancers: the status page, /metrics, /sd,
// /check and /healthz. It owns their content and caching. It leaves HTTP to package server, the HTML to package
// page, and the text format to package metrics. This package is for the agent only.
package web

import (
	"context"
	"sync"
	"time"

	"are-we-alive/pkg/api/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/events"
	"are-we-alive/pkg/web/metrics"
	"are-we-alive/pkg/web/page"
)

// Config is what Pages needs from an agent. All fields except Watch and Nodes must be set.
type Config struct {
	Name func() string
	// Ready returns an error until the agent has swept the nodes.
	Ready func() error
	// Live makes a sweep. Last returns the last background sweep.
	Live func(awa.StatusQuery) (awa.ClusterStatus, error)
	Last func() awa.ClusterStatus
	// Works returns an error if the agent itself does not work.
	Works  func(context.Context) error
	List   List
	Events *events.Log
	Clock  func() time.Time
	// Watch is the time between background sweeps.
	Watch time.Duration
	// Nodes selects the nodes that get per-node metrics, see metrics.Of.
	Nodes string
}

// List is the node list.
type List interface {
	Meta() awa.Meta
	State() uint64
	ClusterName() string
	Nodes() []awa.Node
	// Page returns up to limit changes after state since.
	Page(since uint64, limit int) ([]awa.Change, error)
}

var _ server.Web = (*Pages)(nil)

// Pages answers the requests of the web port. Only /check causes a sweep. It is safe for concurrent use.
type Pages struct {
	agent    Config
	exporter *metrics.Exporter
	maker    *page.Page
	wellness wellness

	checkMu sync.Mutex // held while /check sweeps and judges, so that all its callers together use one processor
	sweep   cached[awa.ClusterStatus]

	pageMu sync.Mutex // likewise for the status page
	made   map[viewSettings]cached[server.PageResult]
}

// cached is a result and its expiry time.
type cached[T any] struct {
	value T
	err   error
	until time.Time
}

// New returns the Pages of an agent.
func New(a Config) *Pages {
	return &Pages{agent: a, exporter: metrics.New(a.Last, a.Clock, metrics.Of(a.Nodes)), maker: page.New(),
		wellness: wellness{look: a.Works}, made: map[viewSettings]cached[server.PageResult]{}}
}

// Healthy implements server.Web.
func (p *Pages) Healthy() error { return p.wellness.check() }

// Metrics implements server.Web.
func (p *Pages) Metrics() (body []byte, mediaType string, err error) {
	body, err = p.exporter.Text()
	return body, metrics.ContentType, err
}

// Targets implements server.Web. It fails before the first sweep, because until then the list may lack changes made
// while this agent was down.
func (p *Pages) Targets() ([]byte, error) {
	if err := p.agent.Ready(); err != nil {
		return nil, err
	}
	list := p.agent.List
	return metrics.Targets(list.Meta().Cluster, list.ClusterName(), list.Nodes(), p.agent.Clock())
}
