package report_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/words"
)

// websites has three servers, and websites that work, answer 503, have a long URL and have an old certificate.
func websites() status {
	st := cluster(7).with(registered, 1, 2, 3)
	const day = 24 * time.Hour
	website := func(name string, w awa.Website, status int, certLeft time.Duration) func(*node) {
		return func(n *node) {
			n.Node.Name = name
			n.Node.Host = name + ".example.com"
			n.Node.Port = 443
			n.Node = n.Node.WithTCP([]awa.Port{443}).WithWebsite(&w)
			n.Self = nil
			n.Skew = 0
			n.SkewError = 0
			n.Age = 12 * time.Second
			end := now.Add(certLeft)
			n.Web = &awa.WebResult{Status: status, ResponseMS: 2085, CertEnd: end.Unix(), CertDue: end.Add(-14 * day).Unix()}
		}
	}
	longURL := "https://api.example.com/" + strings.Repeat("long/", 20) + "?a=1&b=2"
	st = st.with(website("shop", awa.Website{URL: "https://shop.example.com/health"}, 200, 60*day), 4)
	st = st.with(both(offline(awa.StageReply, "answers 503"), asked(2)), 5)
	st = st.with(website("blog", awa.Website{URL: "https://blog.example.com/"}, 503, 60*day), 5)
	st.Nodes[4].Symptom = awa.CauseHTTPStatus
	st = st.with(website("api", awa.Website{URL: longURL, Contains: `"up"`, Status: []int{200, 401}}, 401, 60*day), 6)
	return st.with(website("wiki", awa.Website{URL: "https://wiki.example.com/"}, 200, 5*day), 7)
}

func TestFormats_website(t *testing.T) {
	st := websites()
	st.Nodes[3].Node.Labels = map[string]string{"response_time": "slow"}
	st.Nodes[3].Why = &awa.Explanation{Rule: "answers",
		Evidence: []awa.Evidence{{Kind: awa.EvidenceProbe, By: "n1", Outcome: "answered"}}}
	r := judge(t, st, "node=shop")
	for format, parts := range map[string][]string{
		"nagios": {"shop online, 0.203 ms, status 200 in 2.1 s, probed 12 s ago", "n1  answer to its request"},
		"table":  {"https://shop.example.com/health"},
		"json": {`"rtt_s":0.000203`, `"http":{"url":"https://shop.example.com/health"}`,
			`"web":{"status":200,"response_time_s":2.085,"cert_end":"20`},
		"influx": {",node=shop,response_time=slow ", ",rtt=0.000203,", ",http_status=200i,response_time=2.085,cert_end="},
	} {
		text := render(t, format, r, report.Options{Verbose: 2})
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s lacks %q:\n%s", format, part, text)
			}
		}
	}
}

func TestTable_longURL(t *testing.T) {
	r := judge(t, websites(), "node=api node=shop")
	for width, want := range map[int]string{80: "https://shop.example.com/health", 0: "long/?a=1&b=2"} {
		text := render(t, "table", r, report.Options{Verbose: 1, Width: width})
		if !strings.Contains(text, want) {
			t.Errorf("the table at %d columns lacks %q:\n%s", width, want, text)
		}
		for line := range strings.SplitSeq(text, "\n") {
			if width > 0 && words.Width(line) > width {
				t.Errorf("%q is wider than %d columns", line, width)
			}
		}
	}
}

func TestWebsiteCodes_settings(t *testing.T) {
	st := websites()
	st.Nodes[3].Web.LookupFails = true
	for name, code := range map[string]awa.HealthCode{"wiki": awa.CertificateExpires, "shop": awa.LookupFails} {
		for _, test := range []struct {
			settings report.Settings
			state    string
			want     report.State
		}{
			{want: report.Warning},
			{state: "critical", want: report.Critical},
			{state: "ok", want: report.OK},
			{settings: report.Settings{IgnorePast: true}, want: report.OK},
			{settings: report.Settings{Ready: true}, want: report.OK},
		} {
			test.settings.Set("node", name)
			if test.state != "" {
				test.settings.Set("health", string(code)+"="+test.state)
			}
			rules, selection, err := test.settings.Parse()
			if err != nil {
				t.Fatal(err)
			}
			if r := report.Evaluate(awa.ClusterStatus(st), selection, rules, now); r.State != test.want {
				t.Errorf("%s with %+v is %v: %s; want %v", code, test.settings, r.State, r.Text(), test.want)
			}
		}
	}
}
