//go:build system

package screens

import (
	"bytes"
	"errors"
	"fmt"
	"image/color"
	"image/png"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestPage_staysCurrent leaves pages open. All of them wait during the same minute, which the page needs to become old.
func TestPage_staysCurrent(t *testing.T) {
	t.Parallel()
	hanging := rig.NewCluster(t, 1, "--web", "127.0.0.1:0").Agents[0]
	hanging.AwaitOutput("/", "a1 is online")
	wall := openBrowser(t, chromedp.Flag("force-prefers-reduced-motion", true))
	wall.do(chromedp.Navigate(hanging.Web()))
	if wall.hasBanner() {
		t.Error("a new page has the banner")
	}
	hanging.Signal(syscall.SIGSTOP) // the kernel still accepts the browser's connection
	defer hanging.Signal(syscall.SIGCONT)
	deadline := time.Now().Add(90 * time.Second)

	address := startWithOutages(t).Web() + "/"
	b := openBrowser(t)
	b.do(chromedp.Navigate(address))
	tabs := b.followEachKindOfLink(address, address+"?node=a1")
	latest := b.openTab(address + "?events=all")
	latest.follow("Show only the latest")
	tabs["the link to the latest events"] = latest
	tabs["a typed address"] = b.openTab(address + "?q=role=db")
	for _, tab := range tabs {
		evaluate[any](tab, "scrollTo(0, 100); window.isFirstLoad = true")
	}
	for kind, tab := range tabs {
		t.Log("waiting for the reload after", kind)
		tab.awaitValue(`[document.readyState, window.isFirstLoad ?? "reloaded", scrollY > 0 ? "in place" : "at the top",
			getComputedStyle(document.body, "::before").visibility].join(", ")`, "^complete, reloaded, in place, hidden$")
	}

	b.do(chromedp.Navigate(address + "?refresh=off"))
	b.awaitText("paused")
	evaluate[any](b, "document.getAnimations().forEach(a => a.finish()); true")
	b.awaitValue(`(s => s.visibility + s.content)(getComputedStyle(document.body, "::before"))`, "^visible.*paused")

	testaid.Await(t, max(time.Second, time.Until(deadline)), func() error {
		if !wall.hasBanner() {
			return errors.New("the page of a frozen agent has no banner")
		}
		return nil
	})
}

// startWithOutages starts an agent whose node has a label, and more events and outages than its pages show at first.
func startWithOutages(t *testing.T) *rig.Agent {
	t.Helper()
	a := rig.NewCluster(t, 1, "--web", "127.0.0.1:0").Agents[0]
	a.MustRun("node set a1 --label role=db")
	for i := range 11 {
		a.MustRun(fmt.Sprintf("node maintain a1 --for 1h --reason step%d", i))
		a.AwaitOutput("/?node=a1", fmt.Sprintf("(?s)step%d.* so far|so far.*step%[1]d", i))
		a.MustRun("node maintain a1 --off")
		a.AwaitOutput("/?node=a1", "Outages", "![0-9] s so far")
	}
	return a
}

// followEachKindOfLink clicks links of some pages, each in a tab of its own. It returns the tabs by the kind of their link,
// which is the names of its parameters and its fragment. It leaves out the link that pauses the page.
func (b *browser) followEachKindOfLink(addresses ...string) map[string]*browser {
	b.t.Helper()
	const links = `[...document.querySelectorAll('a[href^="?"]:not([href*="refresh=off"]), a[href^="#"]')]`
	const kinds = links + `.map(a => "?" + [...new URLSearchParams(a.search).keys()].join("&") + a.hash)`
	tabs := map[string]*browser{}
	for _, address := range addresses {
		b.do(chromedp.Navigate(address))
		for i, kind := range evaluate[[]string](b, kinds) {
			if tabs[kind] != nil {
				continue
			}
			tab := b.openTab(address)
			target := evaluate[string](tab, fmt.Sprintf("(a => (setTimeout(() => a.click()), a.href))(%s[%d])", links, i))
			tab.awaitValue(`document.readyState + " " + location.href`, rig.Exactly("complete "+target))
			tabs[kind] = tab
		}
	}
	for _, kind := range []string{"?", "?node", "?q", "?view", "?events#events", "?events&node#outages"} {
		if tabs[kind] == nil {
			b.t.Errorf("no link is of the kind %s", kind)
		}
	}
	return tabs
}

// openTab opens a page in another tab, whose window is so low that every page scrolls.
func (b *browser) openTab(address string) *browser {
	b.t.Helper()
	ctx, cancel := chromedp.NewContext(b.ctx)
	b.t.Cleanup(cancel)
	tab := &browser{b.t, ctx}
	tab.do(chromedp.EmulateViewport(1280, 100), chromedp.Navigate(address))
	return tab
}

// hasBanner reports whether the top of the window has the color of the banner. It takes a screenshot, because no script
// runs while a reload hangs.
func (b *browser) hasBanner() bool {
	b.t.Helper()
	data, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	testaid.NoError(b.t, err)
	picture, err := png.Decode(bytes.NewReader(data))
	testaid.NoError(b.t, err)
	return color.RGBAModel.Convert(picture.At(2, 2)) == color.RGBA{0x5b, 0x2a, 0x86, 0xff}
}
