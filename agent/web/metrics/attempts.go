package metrics

import "github.com/prometheus/client_golang/prometheus"

// attempts adds the counters of the agent's notifications. They have no host, because /metrics has no login.
func (s scrape) attempts() {
	desc := prometheus.NewDesc("awa_notification_attempts_total",
		"This agent's attempts to send a notification, by the scheme of the URL.", []string{"scheme", "result"}, nil)
	for scheme, count := range s.Attempts {
		s.to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(count.Sent), validText(scheme), "sent")
		s.to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(count.Failed), validText(scheme), "failed")
	}
}
