package web

import (
	"testing"

	"are-we-alive/pkg/awa"
)

func TestNodePage_watchersThatFailToo(t *testing.T) {
	s := withWebsite(awa.Website{URL: "https://shop.example.com/"}).with((*nodeScene).answer503)
	s.db2().MissedBy = []string{"app1", "app2"}
	assertNodePage(t, s.serve(t)("node=db2"), []string{"none of 3 reporting agents", "app1 and app2 No"}, []string{"No report"})
}
