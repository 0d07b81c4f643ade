package page_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/web/page"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden files again")

var now = time.Date(2026, 11, 23, 18, 0, 0, 0, time.UTC)

func ago(d time.Duration) time.Time { return now.Add(-d) }

// node returns a node that was online all day.
func node(i int) page.Node {
	return page.Node{
		Name: fmt.Sprintf("web%d", i), Status: "Online", Since: "3 d", RTT: "0.2 ms",
		Addr:   fmt.Sprintf("10.0.%d.%d", i/250, i%250+1),
		Labels: map[string]string{"rack": fmt.Sprintf("r%d", (i-1)/12+1), "role": "web"},
		URL:    fmt.Sprintf("http://10.0.%d.%d:25484/", i/250, i%250+1),
		Spans:  []awa.Span{{From: ago(page.Day), To: now, Verdict: awa.Online}},
	}
}

func cluster(n int) page.Data {
	d := page.Data{
		Severity: report.OK, Title: fmt.Sprintf("All %d nodes are online", n), Cluster: "prod", Agent: "web2", Now: now,
		SweptAt: ago(2 * time.Second), Refresh: 10 * time.Second,
		Facts: []page.Fact{{Name: "Leader", Value: "web1"}, {Name: "Voters", Value: "web1, web2, web3"}},
	}
	for i := range n {
		d.Nodes = append(d.Nodes, node(i+1))
	}
	return d
}

// troubled returns a page that uses every element: problems, notes, events, edits and each node state.
func troubled(n int) page.Data {
	d := cluster(n)
	d.Severity, d.Title = report.Critical, fmt.Sprintf("2 of %d nodes have a problem", n)
	db, cut, rest, late := &d.Nodes[0], &d.Nodes[1], &d.Nodes[2], &d.Nodes[3]
	db.Name, db.Status, db.State, db.RTT, db.URL, db.Since = "db1", "Offline", page.Down, "", "", "4 min"
	db.Spans = []awa.Span{
		{From: ago(20 * time.Hour), To: ago(10 * time.Hour), Verdict: awa.Online},
		{From: ago(10 * time.Hour), To: ago(10*time.Hour - time.Second), Verdict: awa.Offline},
		{From: ago(9 * time.Hour), To: ago(6 * time.Hour), Verdict: awa.Unreachable},
		{From: ago(6 * time.Hour), To: ago(4 * time.Minute), Verdict: awa.Online},
		{From: ago(4 * time.Minute), To: now, Verdict: awa.Offline},
	}
	cut.Status, cut.State, cut.RTT, cut.Spans = "Unreachable", page.Degraded, "", nil
	rest.Status, rest.State, rest.Note, rest.Since = "Maintenance", page.InMaintenance, "offline, new disk", "until 19:00"
	rest.Maintenance = []awa.Span{{From: ago(time.Hour), To: now}}
	late.State, late.Note = page.Degraded, "clock 2 s ahead of web2"
	d.Problems = []report.Finding{
		{State: report.Critical, Nodes: []string{"db1"}, Label: "role=db", Headline: "db1 is offline", Why: "no answer",
			Since: ago(4 * time.Minute), Advice: awa.Advice{On: "db1", Do: "run `systemctl start awa-agent`"}},
		{State: report.Critical, Code: awa.DiskFull, Headline: "Disk of web3 is full",
			Advice: awa.Advice{Do: "free disk space"}, Note: "See the manual"},
	}
	d.Notes = []report.Finding{{State: report.OK, Code: awa.LastMajority, Headline: "One more lost voter stops edits"}}
	d.Events = []page.Event{{At: ago(4 * time.Minute), State: page.Down, Text: "db1 is offline after 5 h online"},
		{At: ago(30 * time.Hour), Text: "web3 restarted after 2 s away"}}
	d.Edits = []page.Event{{At: ago(time.Hour), Text: "web1 was changed by root@web1"}, {Text: "node 9 was removed"}}
	return d
}

// hostile returns a page in which every text tries to inject HTML.
func hostile(n int) page.Data {
	const evil = `"><script>alert(1)</script><img src=x onerror=alert(2)>'{{.}}` + "\x00\u202e</title></style>"
	d := troubled(n)
	d.Title, d.Cluster, d.Agent, d.Severity, d.ShowAll = evil, evil, evil, 99, true
	for i := range d.Nodes {
		d.Nodes[i] = page.Node{Name: evil, State: evil, Status: evil, Since: evil, Note: evil, RTT: evil, Addr: evil,
			Labels: map[string]string{evil: fmt.Sprint(evil, i%5)}, URL: "javascript:alert(3)", Spans: d.Nodes[i].Spans}
	}
	d.Problems = []report.Finding{{State: 99, Code: evil, Nodes: []string{evil}, Label: evil, Since: now,
		Headline: evil, Why: evil, Advice: awa.Advice{On: evil, Do: evil + "`" + evil + "`"}, Note: evil}}
	d.Notes, d.Facts = d.Problems, []page.Fact{{evil, evil}}
	d.Events, d.Edits = []page.Event{{now, evil, evil}}, []page.Event{{Text: evil}}
	return d
}

// pages returns the pages that have golden files, by file name.
func pages() map[string]page.Data {
	stale, still := cluster(3), troubled(60)
	stale.Stale, stale.SweptAt = true, ago(10*time.Minute)
	still.Refresh = 0
	return map[string]page.Data{
		"well": cluster(3), "one": cluster(1), "troubled": troubled(5), "map": still, "hostile": hostile(4), "stale": stale,
		"starting": {Severity: report.Unknown, Title: "Agent web1 has no node list yet", Agent: "web1", Now: now},
	}
}

// TestRender compares each page with its golden file. It leaves out the style sheet, which is the same in all.
func TestRender(t *testing.T) {
	for name, d := range pages() {
		t.Run(name, func(t *testing.T) {
			b, err := page.Render(d)
			testaid.NoError(t, err)
			head, rest, _ := strings.Cut(string(b), "<style>")
			style, rest, _ := strings.Cut(rest, "</style>")
			if !strings.Contains(style, "prefers-color-scheme") {
				t.Errorf("its style is %s", style)
			}
			testaid.Golden(t, filepath.Join("testdata", name+".html"), head+"<style></style>"+rest, *update)
		})
	}
}

// Untrusted text is always escaped.
func TestRender_hostile(t *testing.T) {
	for _, n := range []int{4, 70} { // with a map too
		d := hostile(n)
		d.ShowAll = n < 50
		b, err := page.Render(d)
		testaid.NoError(t, err)
		for _, bad := range []string{"<script", "<img", "javascript:", "\x00"} {
			if strings.Contains(string(b), bad) {
				t.Errorf("the page holds %s", bad)
			}
		}
		for _, once := range []string{"</title>\n", "</style>", "<style>"} {
			if n := strings.Count(string(b), once); n != 1 {
				t.Errorf("the page holds %d times %s", n, once)
			}
		}
	}
}

// The policy allows the page's style sheet, and no scripts.
func TestPolicy(t *testing.T) {
	policy := page.Policy()
	if !strings.HasPrefix(policy, "default-src 'none'; style-src 'sha256-") || strings.Contains(policy, "script") ||
		strings.Contains(policy, "unsafe") {
		t.Error(policy)
	}
}

// maxSize is the size limit for a page of 1,000 nodes, in bytes.
const maxSize = 300_000

func TestRender_size(t *testing.T) {
	for name, spans := range map[string][]awa.Span{
		"online all day":     {{From: ago(page.Day), To: now, Verdict: awa.Online}},
		"watched for a hour": {{From: ago(time.Hour), To: now, Verdict: awa.Online}},
		"all dead": {{From: ago(page.Day), To: ago(4 * time.Minute), Verdict: awa.Online},
			{From: ago(4 * time.Minute), To: now, Verdict: awa.Offline}},
		"all dead since a start": {{From: ago(time.Hour), To: ago(4 * time.Minute), Verdict: awa.Online},
			{From: ago(4 * time.Minute), To: now, Verdict: awa.Offline}},
	} {
		d := cluster(1000)
		d.ShowAll = true
		for i := range d.Nodes {
			d.Nodes[i].Spans = spans
			if spans[len(spans)-1].Verdict == awa.Offline {
				d.Nodes[i].State, d.Nodes[i].Status, d.Nodes[i].URL, d.Nodes[i].RTT = page.Down, "Offline", "", ""
			}
		}
		b, err := page.Render(d)
		if err != nil || len(b) > maxSize {
			t.Errorf("%s: %d bytes (%v)", name, len(b), err)
		}
	}
	d := cluster(page.MaxRows + 7)
	d.ShowAll = true
	if b, err := page.Render(d); err != nil || !strings.Contains(string(b), "and 7 more: ") {
		t.Errorf("of too many rows it has all (%v)", err)
	}
}

func BenchmarkRender(b *testing.B) {
	for _, n := range []int{3, 1000} {
		b.Run(fmt.Sprintf("%d nodes", n), func(b *testing.B) {
			d := cluster(n)
			d.ShowAll = true
			b.ReportAllocs()
			for b.Loop() {
				html, err := page.Render(d)
				testaid.NoError(b, err)
				b.SetBytes(int64(len(html)))
			}
		})
	}
}
