//go:build system

package screens

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestScreenshots takes the documents' screenshots.
func TestScreenshots(t *testing.T) {
	if *picturesDir == "" && *galleryDir == "" {
		t.Skip("needs -pictures or -gallery")
	}
	t.Parallel()
	t.Run("terminal", screenshotTerminal)
	t.Run("sites", screenshotSites)
	t.Run("history", func(t *testing.T) {
		web1 := startShowcase(t)
		web1.AwaitOutput("/metrics", `awa_voters_alive 5\n`)
		b := openCamera(t)
		rig.AwaitText(t, func() string { // a busy machine can add a problem for a moment
			b.do(chromedp.EmulateViewport(1200, 900), chromedp.Navigate(web1.Web()))
			return evaluate[string](b, "document.body.innerText")
		}, `10\s+online`, `and 1 more problem`, "--only disk")
		const section = `document.querySelector("table").closest("section")`
		tableEnd := evaluate[int64](b, "Math.round("+section+".getBoundingClientRect().bottom)")
		b.do(chromedp.EmulateViewport(1200, tableEnd+20))
		b.window("page.png")
		b.gallery("overview", web1.Web())
		b.gallery("overview-30d", web1.Web()+"/?range=30d")
		b.gallery("paths", web1.Web()+"/?view=paths")
		b.gallery("node", web1.Web()+"/?node=db2")
		b.gallery("node-offline", web1.Web()+"/?node=web3")
	})
	if *galleryDir == "" {
		return
	}
	t.Run("young", func(t *testing.T) {
		web1 := startYoung(t)
		web1.AwaitOutput("/metrics", `awa_voters_alive 3\n`)
		openCamera(t).gallery("young", web1.Web())
	})
	t.Run("rack", func(t *testing.T) { openCamera(t).gallery("rack", startRack(t).Web()) })
}

// openCamera starts a browser whose system font is Inter, which is about as wide as that of most desktops. The other
// tests keep the wider DejaVu, with which less fits.
func openCamera(t *testing.T) *browser {
	t.Helper()
	file := filepath.Join(t.TempDir(), "fonts.conf")
	rig.Write(t, file, `<fontconfig><match>
		<test qual="all" name="family" compare="not_contains"><string>mono</string></test>
		<edit name="family" mode="prepend" binding="strong"><string>Inter</string></edit>
	</match><include>/etc/fonts/fonts.conf</include></fontconfig>`)
	return openBrowser(t, chromedp.Env("FONTCONFIG_FILE="+file))
}

// gallery saves a page for a telephone and a desktop, light and dark, if -gallery is set.
func (b *browser) gallery(name, address string) {
	b.t.Helper()
	dir := *galleryDir
	if dir == "" {
		return
	}
	testaid.NoError(b.t, os.MkdirAll(dir, 0o755))
	b.do(chromedp.Navigate(address))
	for _, scheme := range []string{"light", "dark"} {
		for _, width := range []int64{390, 1280} {
			b.emulate(width, scheme)
			b.saveScreenshot(dir, fmt.Sprintf("%s-%d-%s.png", name, width, scheme), chromedp.FullScreenshot(100))
		}
	}
}

// screenshotTerminal shows check_awa --watch while a database dies and a server is under maintenance.
func screenshotTerminal(t *testing.T) {
	c := &rig.Cluster{T: t}
	for i, name := range []string{"web1", "web2", "web3", "db1", "db2", "mail1"} {
		host := fmt.Sprintf("127.10.0.%d", i+1)
		a := c.Add(name, "--my-host", host, "--listen", host+":0")
		a.MustRun(fmt.Sprintf("node set %s --label role=%s --label rack=r%d", name, strings.TrimRight(name, "0123456789"), i%3+1))
	}
	c.AwaitVoters(5)
	w := newWindow(t, 100, 24)
	w.sendKeys(fmt.Sprintf("clear; exec %s --watch=1 -H %s", program.Path("check_awa"), c.Agents[1].Addr()), "Enter")
	w.awaitScreen(`^AWA OK - 6 nodes online`)
	c.Agents[0].MustRun(`node maintain mail1 --for 2h --reason "new disk"`)
	c.Agents[3].Kill() // db1
	c.Agents[5].Kill() // mail1
	w.awaitScreen(`^\d\d:\d\d:\d\d db1 is offline after`)
	w.awaitScreen(`^[* ] db1 +Offline`)
	file := filepath.Join(t.TempDir(), "watch.html")
	rig.Write(t, file, terminalPage(w.tmux("capture-pane", "-e", "-p")))
	b := openBrowser(t)
	b.do(chromedp.EmulateViewport(900, 420), chromedp.Navigate("file://"+file))
	b.window("watch.png")
}

// sgr is a sequence that sets colors (ECMA-48, "Select Graphic Rendition").
var sgr = regexp.MustCompile("\x1b\\[([0-9;]*)m")

// terminalPage is a page that shows a screen with its colors.
func terminalPage(screen string) string {
	colors := map[string]string{"31": "#ff6b6b", "32": "#6bd17d", "33": "#f2c14e"}
	var b strings.Builder
	b.WriteString(`<!DOCTYPE html><meta charset="utf-8"><title>check_awa --watch</title><pre style="margin:0;padding:14px;` +
		`background:#16191d;color:#ddd;font:14px/1.15 'DejaVu Sans Mono',monospace">`)
	var color, bold, reverse string
	for at := 0; ; {
		next := sgr.FindStringSubmatchIndex(screen[at:])
		end := len(screen)
		if next != nil {
			end = at + next[0]
		}
		fmt.Fprintf(&b, `<span style="%s%s%s">%s</span>`, color, bold, reverse, html.EscapeString(screen[at:end]))
		if next == nil {
			return b.String() + "</pre>"
		}
		for code := range strings.SplitSeq(screen[at+next[2]:at+next[3]], ";") {
			switch {
			case code == "0" || code == "":
				color, bold, reverse = "", "", ""
			case code == "1":
				bold = "font-weight:bold;"
			case code == "7":
				reverse = "background:#ddd;color:#111;"
			case code == "27":
				reverse = ""
			case code == "39":
				color = ""
			case colors[code] != "":
				color = "color:" + colors[code] + ";"
			}
		}
		at += next[1]
	}
}
