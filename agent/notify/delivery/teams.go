package delivery

import (
	"cmp"
	"errors"
	"net/url"
	"strings"
)

// connectorDomain ends the host name of a connector's webhook.
const connectorDomain = ".webhook.office.com"

// teamsRequests returns the requests for either kind of webhook.
func teamsRequests(m message) ([]request, error) {
	isConnector := strings.HasSuffix(m.url.Hostname(), connectorDomain)
	for key, values := range m.query {
		if strings.EqualFold(key, "host") && strings.HasSuffix(values[0], connectorDomain) {
			isConnector = true
		}
	}
	if isConnector {
		return teamsConnectorRequests(m)
	}
	return teamsWorkflowRequests(m)
}

// teamsConnectorRequests builds a message card for a connector. The URL is its address, or has the form
// teams://GROUP@TENANT/ID/OWNER/EXTRA?host=HOST.
func teamsConnectorRequests(m message) ([]request, error) {
	const length = 6 // of webhookb2/GROUP@TENANT/IncomingWebhook/ID/OWNER/EXTRA; older addresses lack EXTRA
	query := mergeKeys(m.query, map[string]queryKey{"host": {name: "host"}, "color": {name: "color"}}, m.ignored)
	path := m.segments()
	if m.url.User != nil && !strings.HasSuffix(m.url.Hostname(), connectorDomain) {
		path = append([]string{"webhookb2", m.url.User.Username() + "@" + m.url.Hostname(), "IncomingWebhook"}, path...)
	}
	webhook := url.URL{Scheme: "https", Host: cmp.Or(query.Get("host"), m.url.Host)}
	switch {
	case len(path) < length-1, !strings.HasSuffix(webhook.Hostname(), connectorDomain):
		return nil, errors.New("it is not a whole connector address: put teams+ before the address that Teams shows")
	case len(path) > length:
		m.ignored.add("the end of the path", "put teams+ before the address that Teams shows")
		path = path[:length]
	}
	webhook.Path = strings.Join(path, "/")
	var sections []object
	for line := range strings.SplitSeq(escapeWithEntities(m.whole()), "\n") {
		sections = append(sections, object{"text": line})
	}
	card := object{"@type": "MessageCard", "@context": "http://schema.org/extensions", "summary": m.Title,
		"themeColor": query.Get("color"), "sections": sections}
	confirms := func(a answer) bool { return a.body == "1" || isOK(a) } // a failure can be a sentence with status 200
	return []request{postJSON(webhook.String(), card, confirms)}, nil
}

// teamsWorkflowRequests builds an Adaptive Card for Power Automate. Its address is the URL itself, or the value of host.
func teamsWorkflowRequests(m message) ([]request, error) {
	webhook := &url.URL{Scheme: "https", Host: m.url.Host, Path: m.url.Path, RawQuery: m.query.Encode()}
	host := m.query.Get("host")
	if webhook.Host == "" && host != "" {
		var err error
		webhook, err = url.Parse(host)
		if err != nil || len(m.query) > 1 || len(m.query["host"]) > 1 || webhook.Scheme != "https" {
			return nil, errors.New("host must be the webhook's whole address, percent-encoded, and only title can follow")
		}
	}
	if m.url.User != nil || webhook.Host == "" {
		return nil, errors.New("it is not a whole Power Automate address, which has sig=: put teams+ before the " +
			"address that Workflows in Teams shows")
	}
	if webhook.Query().Get("sig") == "" { // the flow wants a login, or a shell has cut the address at its first &
		return nil, errors.New(`it has no sig=: in the workflow's trigger, set "Who can trigger the flow" to "Anyone", ` +
			"save it and copy the new address. In a shell, put the address in quotes")
	}
	var lines []object
	for line := range strings.SplitSeq(m.whole(), "\n") { // a TextRun shows its text without markup
		lines = append(lines, object{"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": line}}})
	}
	card := object{"type": "AdaptiveCard", "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
		"version": "1.2", "body": lines}
	attachment := object{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": nil, "content": card}
	return []request{postJSON(webhook.String(), object{"type": "message", "attachments": []object{attachment}}, isOK)}, nil
}
