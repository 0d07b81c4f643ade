package metrics

import (
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// websites adds what the last request to each website has shown, even if it is offline.
func (s scrape) websites(nodes []awa.NodeStatus) {
	response := s.gauge("awa_node_http_response_seconds",
		"How long a website took to answer, with all redirects; omitted without an answer.", "node")
	status := s.gauge("awa_node_http_status", "Status code of a website's answer; omitted without an answer.", "node")
	certEnd := s.gauge("awa_node_cert_end_timestamp_seconds",
		"Unix time at which a website's certificate expires; omitted without a certificate.", "node")
	failing := s.gauge("awa_node_http_failing_ratio",
		"Share of a website's requests that fail, 0 to 1, with the last failure; only with REQUESTS_FAIL.",
		"node", "error", "address")
	for _, n := range nodes {
		if n.Web == nil {
			continue
		}
		if n.Web.Status > 0 {
			response.set(n.Web.ResponseMS/1000, n.Node.Name)
			status.set(float64(n.Web.Status), n.Node.Name)
		}
		if n.Web.CertEnd > 0 {
			certEnd.set(float64(n.Web.CertEnd), n.Node.Name)
		}
		if bad := diagnosis.BadAnswersOf(&n); bad != nil {
			failing.set(ratio(float64(bad.Percent)), n.Node.Name, bad.Error, bad.Peer)
		}
	}
}

// ownLine adds the websites whose outage may be one of the agents' own line.
func (s scrape) ownLine(findings []diagnosis.Finding) {
	doubt := s.gauge("awa_node_maybe_own_line",
		"1 for an offline website if none gets a connection, so that the agents' line may be down; otherwise omitted.", "node")
	for _, f := range findings {
		if f.Cause == diagnosis.OwnLine {
			doubt.set(1, f.Name())
		}
	}
}
