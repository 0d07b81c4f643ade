package page

import (
	"crypto/sha256"
	"encoding/base64"
	"net/url"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The policy allows the page's style sheet and its form, and no scripts.
func TestPolicy(t *testing.T) {
	body, err := RenderBand(Frame{})
	testaid.NoError(t, err)
	_, rest, _ := strings.Cut(string(body), "<style>")
	sheet, _, _ := strings.Cut(rest, "</style>")
	sum := sha256.Sum256([]byte(sheet))
	policy := Policy()
	for _, want := range []string{"default-src 'none'", "form-action 'self'", base64.StdEncoding.EncodeToString(sum[:])} {
		if !strings.Contains(policy, want) {
			t.Errorf("%s lacks %s", policy, want)
		}
	}
	if strings.Contains(policy, "script-src") || strings.Contains(policy, "'unsafe") {
		t.Errorf("the policy is %q, want neither script-src nor an unsafe source", policy)
	}
}

func TestQuery_linkKeepsAllSettings(t *testing.T) {
	for _, want := range []Query{
		{},
		{Node: "db2", Range: LastQuarter, Filter: "owner=R&D #1 ü", AllEvents: true, AllNodes: true, Paused: true},
	} {
		link, err := url.Parse(want.URL())
		testaid.NoError(t, err)
		var got Query
		for name, values := range link.Query() {
			got.Set(name, values[0])
		}
		if got != want {
			t.Errorf("%s leads to %+v, want %+v", link, got, want)
		}
	}
}

func TestWithBreaks(t *testing.T) {
	const name = "db1.fra-2.example.net"
	if got := string(withBreaks("<b>" + name + "</b>")); got != "<b>db1.<wbr>fra-2.<wbr>example.<wbr>net</b>" {
		t.Errorf("got %s, want a break after each dot", got)
	}
	for _, html := range []string{"<title>" + name + "</title>", `<text x="1">` + name + "</text>", "<td>db1.example.net",
		"<style>" + name + "</style>", `<a href="?node=` + name + `">`, "<td>192.168.100.200:25483"} {
		if got := string(withBreaks(html)); got != html {
			t.Errorf("got %s, want %s", got, html)
		}
	}
}
