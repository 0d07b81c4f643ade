package delivery

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// This file has the builders of the services that keep an incident for each problem.

// defaultSource names the sender of an incident, unless the URL does.
const defaultSource = "are-we-alive"

// incidentKey returns the service's key for the incident. A key in the URL becomes a prefix, because one key for all
// problems would let the end of one close the others.
func (m message) incidentKey(prefix string) string {
	key := cmp.Or(m.Incident, "test-"+rand.Text())
	if prefix == "" {
		return key
	}
	return prefix + "-" + key
}

// openOrClose returns the request for the state of the incident. A text without an incident is a test, which opens one and
// closes it again.
func (m message) openOrClose(opening, closing request) []request {
	switch {
	case m.Incident == "":
		return []request{opening.followedBy(closing)}
	case m.Severity == awa.SeverityOK:
		return []request{closing}
	}
	return []request{opening}
}

// pagerDutyKey matches the key of a service, which is hexadecimal, and that of a ruleset, which starts with R.
var pagerDutyKey = regexp.MustCompile(`^[A-Za-z0-9]{32}$`)

// pagerDutyRequests uses the Events API v2.
func pagerDutyRequests(m message) ([]request, error) {
	routingKey := strings.Trim(m.url.Path, "/")
	if !pagerDutyKey.MatchString(routingKey) {
		return nil, errors.New("the path must be an integration key of 32 letters and digits")
	}
	m.url.Path = "/" + strings.Repeat("0", len(routingKey)) // a key that the library accepts
	m.url.Host = cmp.Or(m.url.Host, "events.pagerduty.com")
	var c pagerduty.Config
	if err := m.read(&c, nil); err != nil {
		return nil, err
	}
	key := m.incidentKey(c.DedupKey)
	send := func(action string, event object) request {
		event["routing_key"] = routingKey
		event["dedup_key"] = key
		event["event_action"] = action
		return postJSON(m.at("/v2/enqueue"), event, fieldIs("status", "success"))
	}
	trigger := send("trigger", pagerDutyEvent(&c, m))
	resolve := send("resolve", object{})
	if m.Escalates { // PagerDuty only logs a trigger for an open incident, so a new one must wake the person
		resolve.prepares = true
		return []request{resolve.followedBy(trigger)}, nil
	}
	return m.openOrClose(trigger, resolve), nil
}

// pagerDutyEvent returns the fields that only a trigger has.
func pagerDutyEvent(c *pagerduty.Config, m message) object {
	severity := m.choice("severity", []string{"critical", "error", "warning", "info"},
		bySeverity(m, "critical", "warning", "info"))
	if c.Action != "trigger" {
		m.drop("action", "remove it, because the agent opens and resolves incidents itself")
	}
	details := object{}
	maps.Copy(details, m.object("details"))
	details["message"] = m.details()
	event := object{"client": c.Client, "client_url": c.ClientURL, "payload": object{"summary": m.Title,
		"severity": severity, "source": cmp.Or(m.query.Get("source"), defaultSource), "custom_details": details}}
	addContexts(event, details, c.Contexts, m.ignored)
	return event
}

// addContexts adds links and images to an event, and texts to its details. The text is a JSON array, or a list such as
// "link:URL,image:URL,text:TEXT".
func addContexts(event, details object, text string, ignored *ignoredParts) {
	var contexts []pagerduty.PagerDutyContext
	if json.Unmarshal([]byte(text), &contexts) != nil {
		for _, item := range items([]string{text}, ",") {
			kind, address, _ := strings.Cut(item, ":")
			context := pagerduty.PagerDutyContext{Type: kind, Href: address, Src: address}
			if kind == "text" {
				context.Text = address
			}
			contexts = append(contexts, context)
		}
	}
	for _, c := range contexts {
		list, _ := event[c.Type+"s"].([]object)
		switch {
		case c.Type == "link" && c.Href != "":
			event["links"] = append(list, object{"href": c.Href, "text": cmp.Or(c.Text, c.Href)})
		case c.Type == "image" && c.Src != "":
			event["images"] = append(list, object{"src": c.Src, "href": cmp.Or(c.Href, c.Src), "alt": c.Text})
		case c.Type == "text":
			earlier, _ := details["context"].(string)
			details["context"] = strings.TrimSpace(earlier + "\n" + c.Text)
		default:
			ignored.add("an item of contexts", "write it like link:URL, image:URL or text:TEXT")
		}
	}
}

// jiraPath is where Jira Service Management, the successor of Opsgenie, has the same API.
const jiraPath = "/jsm/ops/integration/"

// opsgenieRequests uses the Alert API v2.
func opsgenieRequests(c *opsgenie.Config, m message) ([]request, error) {
	base, key := path.Split(path.Join("/", m.url.Path))
	if key == "" || (base != "/" && base != jiraPath) {
		return nil, errors.New("the path must be the API key, or " + jiraPath + " and the key")
	}
	if base == jiraPath {
		m.url.Host = cmp.Or(m.url.Host, "api.atlassian.com")
	}
	priority := m.choice("priority", []string{"P1", "P2", "P3", "P4", "P5"}, bySeverity(m, "P1", "P3", "P5"))
	m.url.Host = cmp.Or(m.url.Host, "api.opsgenie.com")
	alias := m.incidentKey(c.Alias)
	source := cmp.Or(c.Source, defaultSource)
	call := func(rest string, body any) request {
		r := postJSON(m.at(base+"v2/alerts")+rest, body, isResult)
		r.header["Authorization"] = "GenieKey " + key
		return r
	}
	change := func(action string, body object) request {
		return call("/"+url.PathEscape(alias)+"/"+action+"?identifierType=alias", body)
	}
	create := call("", opsgenie.AlertPayload{Message: words.Shorten(m.Title, opsgenie.MaxMessageLength), Alias: alias,
		Description: strings.TrimSpace(m.whole() + "\n" + c.Description), Priority: priority, Source: source,
		Responders: c.Responders, VisibleTo: c.VisibleTo, Actions: c.Actions, Tags: c.Tags, Details: c.Details,
		Entity: c.Entity, User: c.User, Note: c.Note})
	if m.Escalates || (m.Severity == awa.SeverityCritical && m.Incident != "") {
		// Opsgenie only counts a duplicate. Another agent may have opened the alert as a warning, so always raise it.
		raise := change("priority", object{"priority": priority})
		raise.method = http.MethodPut
		raise.optional = base == jiraPath // Jira documents neither this call nor the next
		if m.Escalates {                  // nobody is notified about an acknowledged alert
			reopen := change("unacknowledge", object{"source": source, "note": m.Title})
			reopen.optional = raise.optional
			raise = raise.followedBy(reopen)
		}
		create = create.followedBy(raise)
	}
	return m.openOrClose(create, change("close", object{"source": source, "user": c.User, "note": m.whole()})), nil
}
