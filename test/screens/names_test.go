//go:build system

package screens

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
)

// badBreaks is a script that returns the host names that are broken elsewhere than at a dot or a hyphen.
const badBreaks = `(() => {
	const bad = new Set(), range = document.createRange()
	const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)
	for (let text; text = walker.nextNode();) {
		for (const word of text.data.matchAll(/elasticsearch\d+|frankfurt|internal|example/g)) {
			range.setStart(text, word.index)
			range.setEnd(text, word.index + word[0].length)
			if (new Set([...range.getClientRects()].map(r => r.top)).size > 1) {
				bad.add(word[0].replace(/\d+/, "") + " in " + text.parentElement.cloneNode().outerHTML)
			}
		}
	}
	return [...bad].slice(0, 5).join(", ")
})()`

func TestPage_breaksNamesOnlyAtDotsAndHyphens(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	name := func(i int) string {
		if i == 5 { // it has no place for a break, and must not widen the page
			return strings.Repeat("W", awa.MaxName)
		}
		return fmt.Sprintf("elasticsearch%02d.frankfurt-2.internal.example.net", i+1)
	}
	for _, agents := range []int{6, 60} {
		s := newNamedSites(agents, "lossy", name)
		s.status.Nodes[3].Verdict = awa.Offline
		s.status.Nodes[2].BrokenPaths = []awa.BrokenPath{{Peer: name(5)}} // for the list of paths
		for _, query := range []string{"others=show", "view=paths", "node=" + name(1), "node=" + name(3)} {
			key, value, _ := strings.Cut(query, "=")
			b.do(chromedp.Navigate(s.saveView(t, server.Param{Name: key, Value: value})))
			for _, width := range []int64{320, 390, 641, 900, 1200, 1420, 1920} {
				b.do(chromedp.EmulateViewport(width, 900))
				b.checkFits(width)
				if bad := evaluate[string](b, badBreaks); bad != "" {
					t.Errorf("%d agents, %s, %d pixels: a line breaks within %s", agents, query, width, bad)
				}
				b.picture(fmt.Sprintf("names-%d-%s-%d.png", agents, key, width))
			}
		}
	}
}
