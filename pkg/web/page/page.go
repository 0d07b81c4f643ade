// Package page makes the page that shows a cluster to a person with a browser: the answer, its
// causes with what to do, where they are, how it was, and below that the details, each once. This
// package is for the agent only.
//
// It is one HTML document without scripts, pictures or anything else to fetch, so that it
// works in a text browser, by keyboard, with a screen reader, and where nothing but the agent
// can be reached. Every text comes from outside and is escaped by html/template; Policy
// forbids what an escape that was forgotten would need. The package knows no clock and asks
// nobody: what it shows is Data.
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

// Severity is how grave something is: its color, and the word for those who see none.
type Severity string

// The severities, in the words of a monitoring system.
const (
	OK       Severity = "OK"
	Warning  Severity = "WARNING"
	Critical Severity = "CRITICAL"
	Unknown  Severity = "UNKNOWN"
)

// Data is what the page shows. All texts are for a person, and may hold anything.
type Data struct {
	Severity Severity
	Title    string // the answer in a few words: "web5 is offline"
	Cluster  string // its name, "" for none
	Agent    string // whose view it is
	Now      time.Time
	SweptAt  time.Time // zero: it has not looked yet
	Stale    bool      // the look is older than it should be

	Causes  []Cause // why nodes are a problem
	Alarms  []Advice
	Notes   []Advice // what needs nobody's hand
	Nodes   []Node   // by name
	All     bool     // the reader wants to see all of them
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

// Advice is something about the cluster, and what to do.
type Advice struct {
	Severity Severity
	Code     string // a health code, for who looks it up
	Text     string
	Do       string // "" for nothing
}

// Event is something that happened.
type Event struct {
	At    time.Time
	State State // that it has led to
	Text  string
}

// Fact is a name and a value.
type Fact struct{ Name, Value string }

// Page makes pages. It is safe for concurrent use.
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

// policyFor allows the style alone, and a picture in the page itself.
func policyFor(style string) string {
	sum := sha256.Sum256([]byte(style))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; img-src data:; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// Render makes a page.
func (p *Page) Render(d Data) ([]byte, error) {
	var b bytes.Buffer
	err := p.template.Execute(&b, d)
	return b.Bytes(), err
}

// Icon is a dot in the color of the severity, for the browser's tab.
func (s Severity) Icon() template.URL {
	color := map[Severity]string{OK: "1b6e2e", Warning: "c77700", Critical: "b3121d"}[s]
	if color == "" {
		color = "5b2a86"
	}
	return template.URL("data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E" +
		"%3Ccircle cx='8' cy='8' r='7' fill='%23" + color + "'/%3E%3C/svg%3E")
}

// Class is the class of what is so grave.
func (s Severity) Class() string {
	switch s {
	case OK, Warning, Critical:
		return strings.ToLower(string(s))
	}
	return "unknown"
}

// Sign is drawn in the band, for those who don't see its color.
func (s Severity) Sign() string {
	if sign := (map[Severity]string{OK: "✓", Warning: "!", Critical: "✕"})[s]; sign != "" {
		return sign
	}
	return "?"
}

// moment is a time, and when it is read.
type moment struct{ now, at time.Time }

// ISO is the time for a program.
func (m moment) ISO() string { return m.at.UTC().Format("2006-01-02T15:04:05Z") }

// Clock is the time of day, or the day where that is more than one ago.
func (m moment) Clock() string {
	at := m.at.In(m.now.Location())
	if m.now.Sub(at).Abs() > Day {
		return at.Format("2 Jan")
	}
	return at.Format("15:04")
}

// The parameters of the page, and the value of each that is not the usual one.
const (
	ParamOthers  = "others"
	ShowOthers   = "show"
	ParamRefresh = "refresh"
	NoRefresh    = "off"
)

// link is the page with other settings. It is relative, so that it leads to the page behind a proxy too.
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
