package delivery

import (
	"errors"
	"net/url"
	"strings"
)

// sendTeams posts an Adaptive Card to a Power Automate webhook. Its address is the URL itself, or the value of host.
func sendTeams(m message) ([]request, error) {
	webhook := &url.URL{Scheme: "https", Host: m.url.Host, Path: m.url.Path, RawQuery: m.query.Encode()}
	host := m.query.Get("host")
	if strings.HasSuffix(host, ".office.com") || strings.HasSuffix(webhook.Hostname(), ".office.com") {
		return nil, errors.New("it is for a connector, which Microsoft has retired: create a webhook with Workflows in " +
			"Teams, and put teams+ before its address")
	}
	if webhook.Host == "" && host != "" {
		var err error
		webhook, err = url.Parse(host)
		if err != nil || len(m.query) > 1 || len(m.query["host"]) > 1 || webhook.Scheme != "https" {
			return nil, errors.New("host must be the webhook's whole address, percent-encoded, and only title can follow")
		}
	}
	if m.url.User != nil || webhook.Query().Get("sig") == "" {
		return nil, errors.New("it is not a whole Power Automate address, which has sig=: put teams+ before the " +
			"address that Workflows in Teams shows")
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
