package metrics_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/web/metrics"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestText_silenced(t *testing.T) {
	const (
		raid = `awa_silenced{check="raid",code="CHECK:raid",node="n2"} 1`
		full = `awa_silenced{check="",code="FILESYSTEM_FULL",node="n2"} 1`
		loss = `awa_silenced{check="",code="PACKET_LOSS",node="n2"} 1`
	)
	for name, test := range map[string]struct {
		state   awa.CheckState
		volumes string
		lasts   time.Duration
		want    map[string]bool
	}{
		"covered": {awa.CheckWarning, "/a is full", time.Hour, map[string]bool{raid: true, full: true, loss: true,
			`awa_check_state{check="raid",node="n2"} 1`: true, "awa_finding": false, "awa_lossy": false}},
		"worse": {awa.CheckCritical, "/a is full, /b is full", time.Hour, map[string]bool{raid: false, full: false,
			`awa_health{code="FILESYSTEM_FULL",node="n2"} 1`: true}},
		"no problem": {awa.CheckOK, "", time.Hour, map[string]bool{raid: false, full: false}},
		"expired":    {awa.CheckWarning, "/a is full", 0, map[string]bool{"awa_silenced": false}},
	} {
		t.Run(name, func(t *testing.T) {
			st := cluster(4)
			n := &st.Nodes[1]
			n.Checks = []awa.CheckResult{{Name: "raid", State: test.state}}
			n.Disks = map[awa.HealthCode]string{awa.FileSystemFull: test.volumes}
			n.Loss = &awa.Loss{Percent: 9, Paths: []awa.LossyPath{{From: "n3", Percent: 14}, {From: "n4", Percent: 14}}}
			end := now.Add(test.lasts)
			n.Node = n.Node.WithSilences([]awa.Silence{
				{Code: "CHECK:raid", Until: end, State: awa.CheckWarning},
				{Code: awa.FileSystemFull, Until: end, Faults: []string{"/a is full"}},
				{Code: awa.PacketLoss, Until: end},
			})
			for _, scope := range []metrics.Scope{metrics.AllNodes, metrics.OwnNode, metrics.NoNodes} {
				text, err := metrics.Text(st, now, metrics.Options{Scope: scope})
				testaid.NoError(t, err)
				for series, want := range test.want {
					if strings.Contains(string(text), series) != want {
						t.Errorf("scope %s has %s: %v, want %v", scope, series, !want, want)
					}
				}
			}
		})
	}
}
