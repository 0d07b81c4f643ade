//go:build system

package screens

import (
	"context"
	"flag"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// browser is a Chromium with one tab.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// openBrowser starts Chromium. It ends with the test.
func openBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	testaid.Tool(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox,
		chromedp.UserDataDir(t.TempDir()), chromedp.DisableGPU)
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), append(options, more...)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 10*time.Minute)
	t.Cleanup(cancel)
	b := &browser{t, ctx}
	b.do(chromedp.Navigate("about:blank"))
	return b
}

func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	testaid.NoError(b.t, chromedp.Do(b.ctx, actions...))
}

// evaluate runs a script in the page and returns its result.
func evaluate[T any](b *browser, script string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
	testaid.NoError(b.t, err)
	return v
}

// awaitText waits until the page contains all texts. It doesn't reload the page, which must refresh
// itself.
func (b *browser) awaitText(texts ...string) {
	b.t.Helper()
	b.awaitValue(`document.body?.innerText ?? ""`, texts...)
}

// awaitValue waits until the result of a script matches the patterns.
func (b *browser) awaitValue(script string, patterns ...string) {
	b.t.Helper()
	rig.AwaitText(b.t, func() string {
		value, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
		if err != nil { // the page is loading
			return err.Error()
		}
		return value
	}, patterns...)
}

// emulate sets the window width and the preferred color scheme.
func (b *browser) emulate(width int64, scheme string) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(width, 900))
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	testaid.NoError(b.t, err)
}

// requests starts recording the browser's requests. The returned function lists them.
func (b *browser) requests() func() []string {
	b.t.Helper()
	var mu sync.Mutex
	var all []string
	err := chromedp.Listen(b.ctx, func(event any) {
		if e, ok := event.(*network.EventRequestWillBeSent); ok {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, e.Request.URL)
		}
	})
	if err == nil {
		_, err = chromedp.Call(b.ctx, network.Enable, network.EnableParams{})
	}
	testaid.NoError(b.t, err)
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		if len(all) == 0 {
			b.t.Error("the browser has asked for nothing")
		}
		return slices.Clone(all)
	}
}

// npmFile finds a file of a package that test/install-npm.sh has installed.
func npmFile(t *testing.T, path string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	testaid.NoError(t, err)
	path = filepath.Join(cache, "are-we-alive", "npm", "node_modules", path)
	if _, err := os.Stat(path); err != nil {
		testaid.Skip(t, path, " is not there: test/install-npm.sh")
	}
	return path
}

// checkFits checks that the page fits the window's width.
func (b *browser) checkFits(width int64) {
	b.t.Helper()
	over := evaluate[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth")
	if over > 0 {
		b.t.Errorf("at %d pixels the page is %d too wide", width, over)
	}
}

// checkAccessible checks the current page with axe-core.
func (b *browser) checkAccessible(axe string) {
	b.t.Helper()
	evaluate[any](b, axe+"; true")
	found := evaluate[string](b, `axe.run().then(r => r.violations.map(v => v.id + ": " + v.help + " " +
		v.nodes.slice(0, 3).map(n => n.html).join(" ")).join("\n"))`)
	if found != "" {
		b.t.Errorf("axe-core finds:\n%s", found)
	}
}

// checkValidHTML checks files with the W3C validator.
func checkValidHTML(t *testing.T, files ...string) {
	t.Helper()
	jar := npmFile(t, "vnu-jar/build/dist/vnu.jar")
	rig.Must(t, testaid.Tool(t, "java"), append([]string{"-jar", jar, "--Werror"}, files...)...)
}

// evil is a label value that attempts script injection.
const evil = `"><script>document.title='owned'</script><img src=x onerror=alert(1)>`

// TestPage_browser watches an agent's page in a browser while other agents die.
func TestPage_browser(t *testing.T) {
	t.Parallel()
	axe := rig.FileText(t, npmFile(t, "axe-core/axe.min.js"))
	c := rig.NewCluster(t, 3, "--web", "127.0.0.1:0")
	a1, a3, address := c.Agents[0], c.Agents[2], c.Agents[0].Web()+"/"
	for _, args := range [][]string{
		{"node", "set", "a2", "--label", "owner=" + evil},
		{"node", "maintain", "a2", "--for", "1h", "--reason", evil},
	} {
		if r := program.Run(t, "awa-agent", append(args, "--agent", a1.Addr())...); r.Code != 0 {
			t.Fatal(r.Errors)
		}
	}
	wall := openBrowser(t) // which nobody touches: it waits for its refresh while the other browser works
	wall.do(chromedp.Navigate(address))
	wall.awaitText("2 nodes online", "(?i)maintenance")
	a3.Kill()

	b := openBrowser(t)
	requests := b.requests()
	b.do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address+"?refresh=off")) // wide enough for the labels
	b.awaitText("owner=")
	b.checkPolicy()
	b.follow("a2")
	b.awaitText("owner=")
	b.checkPolicy()
	b.checkEveryWidth()

	// The page of another agent is a click away.
	b.follow("Status page on a2")
	b.awaitText("checked by a2 ")

	// The first control in tab order pauses the refresh.
	b.do(chromedp.Navigate(address), chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r"))
	b.awaitText(`resume.refresh`)
	b.checkEveryWidth()
	b.emulate(320, "dark")
	b.checkAccessible(axe)

	wall.awaitText(say.Offline("a3"), say.AgentDown.Why())
	wall.awaitValue("document.title", "^"+say.Offline("a3")+"$")
	for _, address := range requests() {
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "data" && (u.Hostname() != "127.0.0.1" || u.Path != "/") {
			t.Errorf("the page asks for %s", address)
		}
	}
}

var (
	picturesDir = flag.String("pictures", "", "save the pictures of the README in this directory")
	galleryDir  = flag.String("gallery", "", "save pictures of every view of the page in this directory")
)

// picture saves a screenshot of the whole page.
func (b *browser) picture(name string) {
	b.saveScreenshot(*galleryDir, name, chromedp.FullScreenshot(100))
}

// window saves a screenshot of the visible area.
func (b *browser) window(name string) {
	b.saveScreenshot(*picturesDir, name, chromedp.CaptureScreenshot())
}

// saveScreenshot saves a screenshot in dir, unless that is "".
func (b *browser) saveScreenshot(dir, name string, take chromedp.Action[[]byte]) {
	b.t.Helper()
	if dir == "" {
		return
	}
	var png []byte
	testaid.Await(b.t, 30*time.Second, func() (err error) { // fails while the page reloads
		png, err = chromedp.Run(b.ctx, take)
		return err
	})
	testaid.NoError(b.t, os.WriteFile(filepath.Join(dir, name), png, 0o644))
}

// TestPage_text renders the page in a text browser and checks it with the W3C validator.
func TestPage_text(t *testing.T) {
	t.Parallel()
	c := rig.NewCluster(t, 2, "--web", "127.0.0.1:0")
	a := c.Agents[0]
	c.Agents[1].Kill()
	a.AwaitOutput("/", say.Offline("a2"))
	rig.Write(t, a.Dir+"/page.html", a.Read("/"))
	checkValidHTML(t, a.Dir+"/page.html")
	rig.WantText(t, rig.Must(t, testaid.Tool(t, "w3m"), "-dump", "-cols", "80", a.Web()), say.Offline("a2"),
		"(?i)"+say.AgentDown.Why(),
		"journalctl -u awa-agent", "a1 +Online", "What happened")
}

// TestPage_scenes runs the checkers on agent/web's sample pages of troubled clusters, and takes screenshots of them.
// It takes minutes, so only make release-test runs it.
func TestPage_scenes(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	axe := rig.FileText(t, npmFile(t, "axe-core/axe.min.js"))
	dir := t.TempDir()
	rig.Must(t, "go", "test", "-vet=off", "-count", "1", "-run", "^TestPageData$", "../../agent/web", "-pages", dir)
	files, err := filepath.Glob(filepath.Join(dir, "*.html"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there is no scene (%v)", err)
	}
	b := openBrowser(t)
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".html")
		b.do(chromedp.Navigate("file://" + file))
		b.do(chromedp.EmulateViewport(1920, 900))
		b.checkFits(1920)
		for scheme, width := range map[string]int64{"light": 320, "dark": 1280} {
			b.emulate(width, scheme)
			b.checkFits(width)
			b.checkAccessible(axe)
			b.picture(fmt.Sprintf("%s-%s-%d.png", name, scheme, width))
		}
	}
	checkValidHTML(t, files...)
}
