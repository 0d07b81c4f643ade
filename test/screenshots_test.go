//go:build system

package test

import (
	"fmt"
	"html"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"are-we-alive/test/support/program"
)

// TestScreenshots takes the README's screenshots, of a cluster with a dead database and a server
// under maintenance. `make screenshots` saves them.
func TestScreenshots(t *testing.T) {
	t.Parallel()
	c, address := startScreenshotCluster(t)
	w := newWindow(t, 100, 24)
	w.sendKeys(fmt.Sprintf("clear; exec %s --watch=1 -H %s", program.Path("check_awa"), c.agents[1].Addr()), "Enter")
	w.awaitScreen(`^AWA OK - 6 nodes online`)
	c.agents[0].mustRun(`node maintain mail1 --for 2h --reason "new disk"`)
	c.agents[3].Kill() // db1
	c.agents[5].Kill() // mail1
	b := openBrowser(t)
	b.do(chromedp.EmulateViewport(1200, 760), chromedp.Navigate(address))
	b.awaitText("db1 is offline", "agent not running", "new disk", "db1 and mail1 are offline")
	b.window("page.png")

	w.awaitScreen(`^\d\d:\d\d:\d\d db1 is offline after`)
	w.awaitScreen(`^[* ] db1 +Offline`)
	file := filepath.Join(t.TempDir(), "watch.html")
	write(t, file, terminalPage(w.tmux("capture-pane", "-e", "-p")))
	b.do(chromedp.EmulateViewport(900, 420), chromedp.Navigate("file://"+file))
	b.window("watch.png")
}

// startScreenshotCluster starts a realistic cluster that appears to be at least a minute old.
func startScreenshotCluster(t *testing.T) (c *cluster, address string) {
	t.Helper()
	c = &cluster{t: t}
	for i, name := range []string{"web1", "web2", "web3", "db1", "db2", "mail1"} {
		host := fmt.Sprintf("127.10.0.%d", i+1)
		a := c.add(name, "--my-host", host, "--listen", host+":0", "--web", host+":0")
		a.mustRun(fmt.Sprintf("node set %s --label role=%s --label rack=r%d", name, strings.TrimRight(name, "0123456789"), i%3+1))
	}
	c.awaitVoters(5)
	return c, c.agents[1].web()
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
		for _, code := range strings.Split(screen[at+next[2]:at+next[3]], ";") {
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
