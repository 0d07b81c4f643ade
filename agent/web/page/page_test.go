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
