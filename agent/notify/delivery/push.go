package delivery

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/bark"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ifttt"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/join"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushbullet"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"

	"are-we-alive/pkg/awa"
)

// This file has the builders of the push services.

func barkRequests(c *bark.Config, m message) ([]request, error) {
	if c.DeviceKey == "" {
		return nil, errors.New("the device key is missing")
	}
	if m.scheme == "http" {
		c.Scheme = m.scheme
	}
	payload := bark.PushPayload{DeviceKey: c.DeviceKey, Title: m.Title, Body: m.details(), Sound: c.Sound, Badge: &c.Badge,
		Icon: c.Icon, Group: c.Group, URL: c.URL, Category: c.Category, Copy: c.Copy}
	return []request{postJSON(c.GetAPIURL("push"), payload, fieldIs("code", 200.0))}, nil
}

func gotifyRequests(c *gotify.Config, m message) ([]request, error) {
	if c.Token == "" {
		return nil, errors.New("the token is missing")
	}
	var validator gotify.DefaultValidator
	if validator.ValidatePriority(c.Priority) != nil {
		m.drop("priority", "use a number from -2 to 10")
	}
	if !m.query.Has("priority") {
		c.Priority = bySeverity(m, 8, 5, 2) // the app makes a sound at 4 or more, and pops up at 8 or more
	}
	date, err := validator.ValidateDate(c.Date)
	if err != nil {
		m.drop("date", "write it like 2026-01-31T12:00:00Z")
	}
	payload := object{"title": m.Title, "message": m.details(), "priority": c.Priority, "date": date}
	if extras := m.object("extras"); extras != nil {
		payload["extras"] = extras
	}
	if strings.Contains(m.query.Get("extras"), "markdown") {
		payload["message"] = escapeMarkdown(m.details())
	}
	r := postJSON(m.at(path.Join("/", c.Path, "message")), payload, isResult)
	if c.UseHeader {
		r.header["X-Gotify-Key"] = c.Token
	} else {
		r.url += "?token=" + url.QueryEscape(c.Token)
	}
	r.insecure = c.InsecureSkipVerify
	return []request{r}, nil
}

func iftttRequests(c *ifttt.Config, m message) (requests []request, _ error) {
	payload := object{"value1": c.Value1, "value2": c.Value2, "value3": c.Value3}
	for number, text := range map[uint8]string{c.UseMessageAsValue: m.whole(), c.UseTitleAsValue: m.Title} {
		key := fmt.Sprint("value", number)
		if number != 0 {
			payload[key] = strings.TrimSpace(text + "\n" + m.query.Get(key))
		}
	}
	// IFTTT confirms with a sentence, and reports errors in JSON.
	confirms := func(a answer) bool { return a.fields["errors"] == nil }
	for _, event := range c.Events {
		address := "https://maker.ifttt.com/trigger/" + url.PathEscape(event) + "/with/key/" + c.WebHookID
		requests = append(requests, postJSON(address, payload, confirms))
	}
	return requests, nil
}

func joinRequests(c *join.Config, m message) ([]request, error) {
	const host = "joinjoaomgcd.appspot.com"
	query := encode(map[string]string{"apikey": c.APIKey, "deviceIds": strings.Join(c.Devices, ","), "title": m.Title,
		"text": m.details(), "icon": c.Icon})
	r := post("https://"+host+"/_ah/api/messaging/v1/sendPush?"+query, "text/plain", "", fieldIs("success", true))
	m.ignoreOtherHost(host)
	return []request{r}, nil
}

func ntfyRequests(c *ntfy.Config, m message) ([]request, error) {
	if m.scheme == "http" {
		c.Scheme = m.scheme
	}
	if m.query.Get("priority") == "" {
		c.Priority = bySeverity(m, ntfy.PriorityHigh, ntfy.PriorityDefault, ntfy.PriorityLow)
	}
	r := post(c.GetAPIURL(), "text/plain; charset=utf-8", m.details(), isResult)
	maps.Copy(r.header, map[string]string{
		"Authorization": basicAuth(c.Username, c.Password), "Title": m.Title, "Priority": strconv.Itoa(int(c.Priority)),
		"Tags": strings.Join(c.Tags, ","), "Actions": strings.Join(c.Actions, ";"), "Delay": c.Delay, "Click": c.Click,
		"Attach": c.Attach, "Filename": c.Filename, "X-Icon": c.Icon, "Email": c.Email,
	})
	if !c.Cache {
		r.header["Cache"] = "no"
	}
	if !c.Firebase {
		r.header["Firebase"] = "no"
	}
	r.insecure = c.DisableTLSVerification
	return []request{r}, nil
}

func pushbulletRequests(c *pushbullet.Config, m message) (requests []request, _ error) {
	targets := items(c.Targets, "/")
	if len(targets) == 0 {
		targets = []string{""} // all devices
	}
	for _, target := range targets {
		var to pushbullet.PushRequest
		to.SetTarget(target)
		r := postJSON("https://api.pushbullet.com/v2/pushes", object{"type": "note", "title": m.Title, "body": m.Body,
			"email": to.Email, "channel_tag": to.ChannelTag, "device_iden": to.DeviceIden}, isResult)
		r.header["Access-Token"] = c.Token
		requests = append(requests, r)
	}
	return requests, nil
}

func pushoverRequests(c *pushover.Config, m message) ([]request, error) {
	const emergency = 2
	if c.Priority < -2 || c.Priority > emergency {
		m.drop("priority", "use a number from -2 to 2")
	}
	if c.Priority != emergency {
		m.drop("retry", "set priority=2, or remove the key")
		m.drop("expire", "set priority=2, or remove the key")
	}
	retry := m.number("retry", 30, math.MaxInt32, 60)
	expire := m.number("expire", 1, 10800, 3600)
	endsEmergency := c.Priority == emergency && m.Severity == awa.SeverityOK
	if !m.query.Has("priority") || endsEmergency {
		c.Priority = bySeverity[int8](m, 1, 0, -1)
	}
	form := map[string]string{"token": c.Token, "user": c.User, "device": strings.Join(c.Devices, ","), "title": m.Title,
		"message": m.details(), "priority": fmt.Sprint(c.Priority)}
	if c.Priority == emergency {
		form["retry"] = strconv.Itoa(retry)
		form["expire"] = strconv.Itoa(expire)
	}
	confirms := func(a answer) bool { // the status is also 1 if the user has no device
		return a.fields["status"] == 1.0 && !strings.Contains(a.text("info"), "no active devices")
	}
	return []request{postForm("https://api.pushover.net/1/messages.json", form, confirms)}, nil
}
