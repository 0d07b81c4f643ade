package metrics

import "are-we-alive/pkg/awa"

// websites adds what the last request to each website has shown, even if it is offline.
func (s scrape) websites(nodes []awa.NodeStatus) {
	response := s.gauge("awa_node_http_response_seconds",
		"How long a website took to answer, with all redirects; omitted without an answer.", "node")
	status := s.gauge("awa_node_http_status", "Status code of a website's answer; omitted without an answer.", "node")
	certEnd := s.gauge("awa_node_cert_end_timestamp_seconds",
		"Unix time at which a website's certificate expires; omitted without a certificate.", "node")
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
	}
}
