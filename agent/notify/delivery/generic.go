package delivery

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// genericKeys are the query keys that configure a generic webhook, and aren't passed on to it.
var genericKeys = []string{"contenttype", "messagekey", "method", "template", "titlekey"}

const needsJSON = "add template=json, or remove the key"

// genericRequests sends text or JSON to any webhook, for which a 2xx status without a sign-in page is a success. The
// library keeps its parser private, so the URL is read here: @NAME is a header, $NAME a JSON field, and __NAME passes a
// reserved key on.
func genericRequests(m message) ([]request, error) {
	own := map[string]string{}
	header := map[string]string{}
	fields := map[string]string{}
	passed := url.Values{}
	for _, key := range slices.Sorted(maps.Keys(m.query)) {
		values := m.query[key]
		unescaped := strings.TrimPrefix(key, "__")
		reserved := slices.Contains(genericKeys, unescaped) || unescaped == "title" || unescaped == "disabletls"
		isField := len(key) > 1 && key[0] == '$'
		switch {
		case reserved && key != unescaped:
			passed[unescaped] = values
		case len(key) > 1 && key[0] == '@':
			header[headerName(key[1:])] = strings.Join(values, ", ")
		case !reserved && !isField:
			passed[key] = values
		case reserved:
			own[key] = m.ignored.first(key, values)
		default:
			fields[key[1:]] = m.ignored.first("a $ key", values)
		}
	}
	webhook := url.URL{Scheme: m.scheme, User: m.url.User, Host: m.url.Host, Path: m.url.Path, RawPath: m.url.RawPath,
		RawQuery: passed.Encode()}
	r, err := genericBody(m, own, fields)
	if err != nil {
		return nil, err
	}
	r.url = webhook.String()
	r.method = cmp.Or(own["method"], r.method)
	textAsJSON := own["template"] == "" && strings.Contains(strings.ToLower(own["contenttype"]), "json")
	if textAsJSON { // a webhook would refuse the text as invalid JSON
		m.drop("contenttype", needsJSON)
	} else if own["contenttype"] != "" {
		r.header["Content-Type"] = own["contenttype"]
	}
	r.header["Accept"] = r.header["Content-Type"]
	maps.Copy(r.header, header)
	return []request{r}, nil
}

// genericBody returns a request without an address. The message always starts with the headline.
func genericBody(m message, own, fields map[string]string) (request, error) {
	messageKey := cmp.Or(own["messagekey"], "message")
	titleKey := own["titlekey"]
	switch {
	case own["template"] == "":
		m.drop("messagekey", needsJSON)
		m.drop("titlekey", needsJSON)
		if len(fields) > 0 {
			m.ignored.add("a $ key", needsJSON)
		}
		return post("", "text/plain", m.whole(), nil), nil
	case !strings.EqualFold(own["template"], "json"):
		return request{}, errors.New("template must be json: to pass a template to the webhook, write __template")
	case fields[messageKey] != "":
		m.ignored.add("the $ key that would replace the message", "remove it, or change messagekey")
	}
	fields[messageKey] = m.whole()
	if titleKey != "" && fields[titleKey] == "" {
		fields[titleKey] = m.Title
	}
	return postJSON("", fields, nil), nil
}

// innerCapital matches a capital letter that isn't the first character.
var innerCapital = regexp.MustCompile(`\B[A-Z]`)

// headerName returns the header for a name such as X-API-Key or contentLanguage.
func headerName(name string) string {
	if !strings.Contains(name, "-") && name != strings.ToUpper(name) {
		name = innerCapital.ReplaceAllString(name, "-$0")
	}
	return http.CanonicalHeaderKey(name)
}
