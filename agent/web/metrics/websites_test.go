package metrics_test

import (
	"regexp"
	"strings"
	"testing"

	"are-we-alive/agent/web/metrics"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func website(id uint64, name string) awa.Node {
	n := awa.Node{ID: id, Name: name, Host: name + ".example.com", Port: 443}
	return n.WithTCP([]awa.Port{n.Port}).WithWebsite(&awa.Website{URL: "https://" + n.Host + "/"})
}

func TestText_websites(t *testing.T) {
	st := cluster(3)
	st.Nodes = append(st.Nodes,
		awa.NodeStatus{Node: website(4, "shop"), Verdict: awa.Online,
			Web: &awa.WebResult{Status: 200, ResponseMS: 2500, CertEnd: now.Unix() + 60, CertDue: now.Unix() - 60}},
		awa.NodeStatus{Node: website(5, "blog"), Verdict: awa.Offline, Web: &awa.WebResult{Status: 503, ResponseMS: 1}},
		awa.NodeStatus{Node: website(6, "dark"), Verdict: awa.Offline, Web: &awa.WebResult{}},
		awa.NodeStatus{Node: website(7, "wiki"), Verdict: awa.Online, Web: &awa.WebResult{Status: 200, LookupFails: true}},
	)
	text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.AllNodes})
	testaid.NoError(t, err)
	for series, want := range map[string]bool{
		`awa_node_http_response_seconds{node="shop"} 2.5`:      true,
		`awa_node_http_status{node="blog"} 503`:                true,
		`awa_node_cert_end_timestamp_seconds{node="shop"}`:     true,
		`awa_health{code="CERTIFICATE_EXPIRES",node="shop"} 1`: true,
		`awa_health{code="LOOKUP_FAILS",node="wiki"} 1`:        true,
		`awa_node_cert_end_timestamp_seconds{node="blog"}`:     false,
		`awa_node_http_status{node="dark"}`:                    false,
		`awa_node_http_response_seconds{node="dark"}`:          false,
	} {
		if strings.Contains(string(text), series) != want {
			t.Errorf("the metrics have %s: %v, want %v", series, !want, want)
		}
	}
}

func TestText_failingRequestsAndOwnLine(t *testing.T) {
	bad := &awa.BadAnswers{Percent: 50, Error: "answers 502", Peer: "192.0.2.1", Mixed: true}
	halfAlive := awa.NodeStatus{Node: website(4, "shop"), Verdict: awa.Online, Web: &awa.WebResult{Status: 200, Bad: bad}}
	dark := func(id uint64, name string) awa.NodeStatus {
		return awa.NodeStatus{Node: website(id, name), Verdict: awa.Offline, Stage: awa.StageConnect,
			Symptom: awa.CauseNoAnswer, Web: &awa.WebResult{Bad: bad}}
	}
	for want, websites := range map[string][]awa.NodeStatus{
		`awa_node_http_failing_ratio{address="192.0.2.1",error="answers 502",node="shop"} 0.5`: {halfAlive, dark(5, "blog")},
		`awa_node_maybe_own_line{node="blog"} 1 awa_node_maybe_own_line{node="shop"} 1`:        {dark(4, "shop"), dark(5, "blog")},
	} {
		st := cluster(3)
		st.Nodes = append(st.Nodes, websites...)
		text, err := metrics.Text(st, now, metrics.Options{Scope: metrics.NoNodes})
		testaid.NoError(t, err)
		series := regexp.MustCompile(`(?m)^awa_node_(http_failing_ratio|maybe_own_line).*`).FindAllString(string(text), -1)
		if got := strings.Join(series, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTargets_omitsWebsites(t *testing.T) {
	got, err := metrics.Targets("c0ffee", "", []awa.Node{{Name: "web1"}, website(2, "shop")}, now)
	if err != nil || strings.Contains(string(got), "shop") {
		t.Errorf("Targets = %s, %v; want only web1", got, err)
	}
}
