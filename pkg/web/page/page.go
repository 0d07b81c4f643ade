// Package page renders a cluster's status page: the overall status, the causes and remedies, the affected nodes,
// recent history, and then the details. This package is for the agent only.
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
	"strings"
	"time"

	"are-we-alive/pkg/awa"
)

//go:embed page.html
var source string

//go:embed page.css
var style string

// ContentType is the media type of the page.
const ContentType = "text/html; charset=utf-8"

// Severity is how serious something is. It is shown both as a color and as a word.
type Severity string

// The severities, in the words of a monitoring system.
const (
	OK       Severity = "OK"
	Warning  Severity = "WARNING"
	Critical Severity = "CRITICAL"
	Unknown  Severity = "UNKNOWN"
)

// Data is the page's content. All strings are display text and may contain anything.
type Data struct {
	Severity Severity
	Title    string // the status in a few words: "web5 is offline"
	Cluster  string // its name, "" for none
	Agent    string // the agent whose view this is
	Now      time.Time
	SweptAt  time.Time // zero before the first sweep
	Stale    bool      // the last sweep is too old

	Causes  []Cause // why nodes are a problem
	Alarms  []Advice
	Notes   []Advice // advice that needs no action
	Nodes   []Node   // sorted by name
	All     bool     // the reader chose to list all nodes
	Events  []Event  // the newest first
	Edits   []Event  // likewise
	Facts   []Fact
	Refresh time.Duration
}

// Cause is why some nodes are a problem.
type Cause struct {
	Severity Severity
	Nodes    string // "app013-app024"
	Why      string // "no answer"
	Status   string // "offline for 6 min"
	Since    time.Time
	Common   string // "all 12 of rack=r2", "" for nothing
	Do       string // "" for nothing
}

// Advice is a cluster-wide condition and its remedy.
type Advice struct {
	Severity Severity
	Code     string // the health code, for looking it up
	Text     string
	Do       string // "" for nothing
}

// Event is something that happened.
type Event struct {
	At    time.Time
	State State // the resulting state
	Text  string
}

// Fact is a name and a value.
type Fact struct{ Name, Value string }

// Page renders pages. It is safe for concurrent use.
type Page struct {
	template *template.Template
	policy   string
}

// New makes a Page.
func New() *Page {
	p := &Page{policy: policyFor(style)}
	p.template = template.Must(template.New("page").Funcs(template.FuncMap{
		"style": func() template.CSS { return template.CSS(style) },
		"ago":   func(now, at time.Time) string { return awa.Ago(now.Sub(at)) },
		"at":    func(now, at time.Time) moment { return moment{now, at} },
		"link":  link,
		"parts": parts,
		"map":   newMap,
		"table": newTable,
	}).Parse(source))
	return p
}

// Policy is the Content-Security-Policy to send with a page.
func (p *Page) Policy() string { return p.policy }

// policyFor returns a policy that allows only the given style sheet and data: images.
func policyFor(style string) string {
	sum := sha256.Sum256([]byte(style))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; img-src data:; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// Render returns the HTML for d.
func (p *Page) Render(d Data) ([]byte, error) {
	var b bytes.Buffer
	err := p.template.Execute(&b, d)
	return b.Bytes(), err
}

// Icon returns the favicon, a dot in the severity's color.
func (s Severity) Icon() template.URL {
	color := map[Severity]string{OK: "1b6e2e", Warning: "c77700", Critical: "b3121d"}[s]
	if color == "" {
		color = "5b2a86"
	}
	return template.URL("data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E" +
		"%3Ccircle cx='8' cy='8' r='7' fill='%23" + color + "'/%3E%3C/svg%3E")
}

// Class returns the severity's CSS class.
func (s Severity) Class() string {
	switch s {
	case OK, Warning, Critical:
		return strings.ToLower(string(s))
	}
	return "unknown"
}

// Sign returns the banner's symbol, for readers who can't see its color.
func (s Severity) Sign() string {
	if sign := (map[Severity]string{OK: "✓", Warning: "!", Critical: "✕"})[s]; sign != "" {
		return sign
	}
	return "?"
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
