//go:build system

package screens

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// maxPageSize is the limit for a page of 1,000 nodes, in bytes.
const maxPageSize = 300_000

// TestPage_history runs the checkers on the views of real clusters with a past, and uses their filter and links.
func TestPage_history(t *testing.T) {
	t.Parallel()
	axe := rig.FileText(t, npmFile(t, "axe-core/axe.min.js"))
	b := openBrowser(t)
	dir := t.TempDir()
	var files []string
	check := func(a *rig.Agent, query string) {
		t.Helper()
		t.Log("checking", query)
		file := filepath.Join(dir, fmt.Sprintf("%d.html", len(files)))
		rig.Write(t, file, fetchPage(t, a.Web()+"/?"+query))
		files = append(files, file)
		b.do(chromedp.Navigate(a.Web() + "/?refresh=off&" + query))
		b.checkPolicy()
		b.checkEveryWidth()
	}
	accessible := func() {
		t.Helper()
		b.emulate(390, "light")
		b.checkAccessible(axe)
		b.emulate(1200, "dark")
		b.checkAccessible(axe)
	}

	web1 := startShowcase(t)
	for _, query := range []string{"range=24h", "node=db2", "view=paths"} {
		check(web1, query)
		accessible()
	}
	others := []string{"range=30d&events=all", "q=role=db", "q=nothing", "node=web3", "node=backup1", "node=switch1"}
	for _, query := range others {
		check(web1, query)
	}
	b.useFilterAndLinks(web1.Web())

	rack := startRack(t)
	check(rack, "range=24h")
	check(rack, "node=r01-n01") // flaps every hour
	for _, query := range []string{"others=show", "others=show&range=7d", "others=show&range=30d&events=all", "q=r&range=30d"} {
		fetchPage(t, rack.Web()+"/?"+query)
	}
	checkValidHTML(t, files...)
}

// pageClient waits long, because a page of 1,000 nodes with a year of history takes seconds on a busy machine. make bench
// measures that time.
var pageClient = &http.Client{Timeout: time.Minute, Transport: rig.Client.Transport}

// fetchPage returns a page, after checking its policy and its size.
func fetchPage(t *testing.T, address string) string {
	t.Helper()
	resp, err := pageClient.Get(address)
	page, err := rig.BodyOf(resp, err)
	testaid.NoError(t, err)
	rig.WantText(t, resp.Header.Get("Content-Security-Policy"), "default-src 'none'", "form-action 'self'",
		"!unsafe|script-src")
	if len(page) > maxPageSize {
		t.Errorf("%s has %d bytes, want at most %d", address, len(page), maxPageSize)
	}
	return string(page)
}

// checkPolicy checks that the policy has blocked no part of the current page, and that the page has no active elements.
func (b *browser) checkPolicy() {
	b.t.Helper()
	blocked := evaluate[string](b, `(() => {
		const observer = new ReportingObserver(() => {}, {types: ["csp-violation"], buffered: true})
		observer.observe()
		return observer.takeRecords().map(r => r.body.effectiveDirective).join(" ")
	})()`)
	if blocked != "" {
		b.t.Errorf("the policy blocks parts of the page: %s", blocked)
	}
	if n := evaluate[int](b, `document.querySelectorAll("script, img, iframe, [style]").length`); n != 0 {
		b.t.Errorf("the page has %d scripts, images, frames or style attributes", n)
	}
}

// checkEveryWidth checks that the page doesn't scroll sideways, with its folds open. Besides the usual widths, it tries
// both sides of each breakpoint in the page's styles.
func (b *browser) checkEveryWidth() {
	b.t.Helper()
	evaluate[any](b, `document.querySelectorAll("details").forEach(d => d.open = true); true`)
	breakpoints := evaluate[[]int64](b, `[...new Set([...document.styleSheets].flatMap(s => [...s.cssRules])
		.flatMap(r => [...(r.conditionText ?? "").matchAll(/([\d.]+)(px|r?em)/g)])
		.map(m => Math.floor(m[1] * (m[2] == "px" ? 1 : 16))))]`)
	widths := []int64{320, 390, 1200, 1920}
	for _, width := range breakpoints {
		widths = append(widths, width, width+1)
	}
	for _, width := range widths {
		b.do(chromedp.EmulateViewport(width, 900))
		b.checkFits(width)
	}
}

// useFilterAndLinks goes from the overview of startShowcase to a node and back, as a user would.
func (b *browser) useFilterAndLinks(address string) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(1200, 900), chromedp.Navigate(address))
	b.follow("pause refresh")
	b.follow("7 d")
	b.do(chromedp.SendKeys("input[name=q]", "role=db\r"))
	b.awaitQuery("q=role%3Ddb", "range=7d", "refresh=off")
	b.awaitText(say.Offline("web3")) // the filter leaves the band alone
	b.awaitRows("db2 db1")

	b.follow("30 d")
	b.awaitQuery("q=role", "range=30d", "refresh=off")
	b.awaitRows("db2 db1")

	b.follow("db2")
	b.awaitQuery("node=db2", "refresh=off")
	b.awaitText("DISK CRITICAL", "accepting connections", "23 min", "awa-agent node maintain db2")
	b.follow("90 d")
	b.awaitText("1 h 12 min", "more memory", "(?i)unexpected")
	b.follow("← prod-eu")
	b.awaitQuery("!node=", "q=role", "refresh=off")
	b.awaitRows("db2 db1")
}

// follow clicks the first link with a text, and waits until its page is loaded.
func (b *browser) follow(text string) {
	b.t.Helper()
	link := fmt.Sprintf(`(//a[normalize-space(translate(., '%c', ' '))='%s'])[1]`, '\u00a0', text)
	target := evaluate[string](b, `document.evaluate("`+link+`", document).iterateNext()?.href ?? ""`)
	if target == "" {
		b.t.Fatalf("the page has no link %q", text)
	}
	b.do(chromedp.Click(link))
	b.awaitValue(`document.readyState + " " + location.href`, rig.Exactly("complete "+target))
}

// awaitQuery waits until the address of the loaded page matches the patterns.
func (b *browser) awaitQuery(patterns ...string) {
	b.t.Helper()
	b.awaitValue(`document.readyState + " " + location.search`, append(patterns, "^complete")...)
}

// awaitRows waits until the table of nodes has these names, in order.
func (b *browser) awaitRows(names string) {
	b.t.Helper()
	const script = `[...document.querySelectorAll("tbody th")].map(th => th.innerText.trim().split(/\s/)[0]).join(" ")`
	b.awaitValue(script, rig.Exactly(names))
}
