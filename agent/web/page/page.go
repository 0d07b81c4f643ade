// Package page renders a cluster's status page: the overall status, the causes and remedies, the affected nodes,
// recent events, and then the details. This package is for the agent only.
//
// The page is one HTML document with no scripts, images or other resources to fetch. It therefore works in a text
// browser, by keyboard, with a screen reader, and when only the agent is reachable. All text is untrusted and
// escaped by html/template; Policy blocks scripts in case an escape is missed. The package uses neither the clock
// nor the network: all input is in Data.
package page

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"net/url"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

//go:embed page.html
var source string

//go:embed page.css
var style string

// ContentType is the media type of the page.
const ContentType = "text/html; charset=utf-8"

// Data is the page's content. All strings are display text and may contain anything.
type Data struct {
	Severity report.State
	Title    string // the status in a few words: "web5 is offline"
	Cluster  string // its name, "" for none
	Agent    string // the agent whose view this is
	Now      time.Time
	SweptAt  time.Time // zero before the first sweep
	Stale    bool      // the last sweep is too old

	Problems []report.Finding // worst first
	Notes    []report.Finding // findings that need no action
	Nodes    []Node           // sorted by name
	ShowAll  bool             // the reader chose to list all nodes
	Events   []Event          // the newest first
	Edits    []Event          // likewise
	Facts    []Fact
	Refresh  time.Duration
}

// Event is something that happened.
type Event struct {
	At    time.Time
	State State // the resulting state
	Text  string
}

// Fact is a name and a value.
type Fact struct{ Name, Value string }

// Render returns the HTML for d.
func Render(d Data) ([]byte, error) {
	page := template.Must(template.New("page").Funcs(template.FuncMap{
		"style": func() template.CSS { return template.CSS(style) },
		"ago":   func(now, at time.Time) string { return awa.Ago(now.Sub(at)) },
		"at":    func(now, at time.Time) moment { return moment{now, at} },
		"theme": themeOf,
		"cards": newCards,
		"stale": staleAdvice,
		"link":  link,
		"map":   newMap,
		"table": newTable,
	}).Parse(source))
	var b bytes.Buffer
	err := page.Execute(&b, d)
	return b.Bytes(), err
}

// Policy returns the Content-Security-Policy to send with a page. It allows only the style sheet and data: images.
func Policy() string {
	sum := sha256.Sum256([]byte(style))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; img-src data:; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// theme is how a state is shown.
type theme struct {
	Class string // in the style sheet
	Sign  string // the banner's symbol, for readers who can't see its color
	color string
}

func themeOf(s report.State) theme {
	return [...]theme{
		report.OK: {"ok", "✓", "1b6e2e"}, report.Warning: {"warning", "!", "c77700"},
		report.Critical: {"critical", "✕", "b3121d"}, report.Unknown: {"unknown", "?", "5b2a86"},
	}[s.ExitCode()]
}

// Icon returns the favicon, a dot in the state's color.
func (t theme) Icon() template.URL {
	return template.URL("data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E" +
		"%3Ccircle cx='8' cy='8' r='7' fill='%23" + t.color + "'/%3E%3C/svg%3E")
}

// moment is a time to display, with the current time.
type moment struct{ now, at time.Time }

// ISO returns the machine-readable time.
func (m moment) ISO() string { return m.at.UTC().Format("2006-01-02T15:04:05Z") }

// Clock returns the time of day, or the date if it is more than a day away.
func (m moment) Clock() string {
	at := m.at.In(m.now.Location())
	if m.now.Sub(at).Abs() > Day {
		return at.Format("2 Jan")
	}
	return at.Format("15:04")
}

// The page's query parameters, each with its non-default value.
const (
	ParamOthers  = "others"
	ShowOthers   = "show"
	ParamRefresh = "refresh"
	NoRefresh    = "off"
)

// link returns the page's URL with the given settings. It is relative, so it also works behind a proxy.
func link(all, refresh bool) string {
	q := url.Values{}
	if all {
		q.Set(ParamOthers, ShowOthers)
	}
	if !refresh {
		q.Set(ParamRefresh, NoRefresh)
	}
	return "?" + q.Encode()
}
