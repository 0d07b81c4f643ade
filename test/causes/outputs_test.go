package causes

import (
	"encoding/json"
	"html"
	"log/slog"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/events"
	"are-we-alive/agent/server"
	"are-we-alive/agent/web"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
	"are-we-alive/test/support/testaid"
)

// status asks web1 for its last sweep over its socket, as check_awa does.
func (o *observer) status() awa.ClusterStatus {
	st, err := o.web1.client.ClusterStatus(o.t.Context(), o.web1.node.Addr(), true)
	testaid.NoError(o.t, err)
	return st
}

// result judges a status with the default settings.
func (o *observer) result(st awa.ClusterStatus) report.Result {
	rules, selection, err := report.Settings{}.Parse()
	testaid.NoError(o.t, err)
	return report.Evaluate(st, selection, rules, o.now())
}

// checkAwa returns the output of check_awa in a format.
func (o *observer) checkAwa(st awa.ClusterStatus, name string, options report.Options) string {
	format, err := report.ParseFormat(name)
	testaid.NoError(o.t, err)
	var text strings.Builder
	testaid.NoError(o.t, format.Write(&text, o.result(st), options))
	return text.String()
}

// firstLine returns the line for Nagios, without its performance data.
func (o *observer) firstLine(st awa.ClusterStatus) string {
	line, _, _ := strings.Cut(o.checkAwa(st, "nagios", report.Options{}), " |")
	return line
}

// table returns the advice and the rows with a problem. With verbose 2 it has the health codes that need no action.
func (o *observer) table(st awa.ClusterStatus, verbose int) string {
	text := o.checkAwa(st, "table", report.Options{Problems: true, Verbose: verbose})
	lines := strings.Split(text, "\n")[1:] // the first is the first line again
	lines = slices.DeleteFunc(lines, tableFrame.MatchString)
	return columnGap.ReplaceAllString(strings.Join(lines, "\n"), " | ")
}

var (
	tableFrame = regexp.MustCompile(`^$|^Name  |· asked `) // empty lines, the heading and the footer
	columnGap  = regexp.MustCompile(`  +`)
)

// jsonFinding is a finding in check_awa -o json.
type jsonFinding struct {
	Cause    diagnosis.Cause `json:"cause"`
	Headline string          `json:"headline"`
	Why      string          `json:"why,omitempty"`
	Advice   words.Advice    `json:"advice,omitzero"`
}

// jsonFinding returns the finding with a cause, or the zero finding.
func (o *observer) jsonFinding(st awa.ClusterStatus, cause diagnosis.Cause) jsonFinding {
	var result struct{ Findings []jsonFinding }
	testaid.NoError(o.t, json.Unmarshal([]byte(o.checkAwa(st, "json", report.Options{})), &result))
	i := slices.IndexFunc(result.Findings, func(f jsonFinding) bool { return f.Cause == cause })
	if i < 0 {
		return jsonFinding{}
	}
	return result.Findings[i]
}

var (
	htmlCard    = regexp.MustCompile(`(?s)<div class="card [^"]*"><div>(.*?</div>.*?)</div>`)
	htmlEndOfP  = regexp.MustCompile(`</(p|h2|li)>|</a></ul>`)
	htmlElement = regexp.MustCompile(`<[^>]*>`)
)

// get returns what the web port serves at a path.
func (o *observer) get(st awa.ClusterStatus, path string) server.Content {
	pages := web.New(web.Config{
		Live: func(awa.StatusQuery) (awa.ClusterStatus, error) { return st, nil },
		Name: func() string { return st.Agent }, Ready: func() error { return nil },
		Last: func() awa.ClusterStatus { return st }, List: noDisk{}, Clock: o.now,
		Events: events.New(noDisk{}, o.now, slog.New(slog.DiscardHandler)),
	})
	page, err := pages[path](nil)
	testaid.NoError(o.t, err)
	return page
}

// cards returns the text of each card of the status page.
func (o *observer) cards(st awa.ClusterStatus) (all []string) {
	for _, card := range htmlCard.FindAllStringSubmatch(string(o.get(st, "/").Body), -1) {
		text := htmlEndOfP.ReplaceAllString(strings.ReplaceAll(card[1], "\n", ""), "\n")
		text = htmlElement.ReplaceAllString(text, "")
		all = append(all, strings.TrimSpace(html.UnescapeString(text)))
	}
	return all
}

// firstOf returns the finding of the last sweep about the first subject of a group.
func (o *observer) firstOf(group diagnosis.Finding) diagnosis.Finding {
	i := slices.IndexFunc(o.findings, func(f diagnosis.Finding) bool { return f.Cause == group.Cause })
	if i < 0 {
		o.t.Fatalf("the causes of the last sweep are %v, want %s", causesOf(o.findings), group.Cause)
	}
	return o.findings[i]
}

// event returns the latest event about the subject of a finding. ok is false if there is none.
func (o *observer) event(f diagnosis.Finding) (e awa.Event, ok bool) {
	if f.IsHealthCode() || f.Cause == diagnosis.CheckFails {
		return events.Raised(f, o.now()), true
	}
	for _, e := range slices.Backward(o.history) {
		if e.Node == f.Name() && f.IsAboutNodes() && e.Before != "" {
			return e, true
		}
	}
	return awa.Event{}, false
}

// logLine is a line that the watcher logs.
type logLine struct {
	Msg, Node, Remedy string
	Cause             diagnosis.Cause
}

// logLine returns the latest line about the subject of a finding, or the zero line.
func (o *observer) logLine(f diagnosis.Finding) (last logLine) {
	for text := range strings.Lines(o.web1.log.String()) {
		var line logLine
		testaid.NoError(o.t, json.Unmarshal([]byte(text), &line))
		if f.IsAboutNodes() && line.Node == f.Name() {
			last = line
		}
	}
	return last
}

// doctor returns the faults that doctor finds on the server of an agent, each with its remedy and commands.
func (o *observer) doctor(a *agent) (all []string) {
	keyless := api.NewClient(api.ClientConfig{Dial: a.dial})
	defer keyless.Close()
	s := doctor.Server{
		Name: a.node.Name, Host: a.node.Host, Port: a.node.Port, Addr: a.node.Addr(), DataDir: o.t.TempDir(),
		Ask: a.client, Keyless: keyless, Insecure: a.fault().keyless,
		Stored:   func() ([]awa.Node, error) { return o.Nodes(), nil },
		PortUser: func(string) (string, int) { return "", 0 },
		Callers:  func(string) []string { return nil },
	}
	keyFile := filepath.Join(o.t.TempDir(), "cluster.key")
	if !s.Insecure {
		s.KeyFile = keyFile
		testaid.NoError(o.t, trust.WriteFile(keyFile, o.key))
	}
	for _, f := range doctor.Look(o.t.Context(), s) {
		if !f.Fault {
			continue
		}
		text := f.Text + "\n" + f.Remedy
		for _, line := range f.Commands {
			text += "\n$ " + line
		}
		all = append(all, strings.ReplaceAll(text, keyFile, awa.ClusterKeyFile))
	}
	return all
}
