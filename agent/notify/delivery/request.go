package delivery

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"unicode"
)

// request is one HTTP request to a service, and the way to tell whether the service has accepted it.
type request struct {
	method, url, body string
	// header omits the fields whose value is "".
	header map[string]string
	// confirms reports whether an answer with a 2xx status is the service's own success. If it is nil, the status is
	// enough, unless the answer is a sign-in page, or a detour ends at any web page.
	confirms func(answer) bool
	// refuses, if not nil, reports whether an answer that isn't confirmed is a refusal despite its status.
	refuses func(answer) bool
	// then, if not nil, returns the requests to send after this one has succeeded.
	then func(answer) []request
	// login is set if the request needs the token of a login.
	login *request
	// prepares is true if the text is not in this request, but in a later one.
	prepares bool
	// optional is true if the service may lack this call, so that status 404 or 405 counts as a success.
	optional bool
	// insecure turns the certificate check off.
	insecure bool
	// follows allows all redirects.
	follows bool
}

// object is a JSON object.
type object = map[string]any

// post returns a POST request.
func post(address, contentType, body string, confirms func(answer) bool) request {
	header := map[string]string{"Content-Type": contentType}
	return request{method: http.MethodPost, url: address, body: body, header: header, confirms: confirms}
}

// postJSON returns a POST request with a JSON body. It omits the empty strings at the top level of an object.
func postJSON(address string, body any, confirms func(answer) bool) request {
	if fields, ok := body.(object); ok {
		maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" })
	}
	text, err := json.Marshal(body)
	if err != nil {
		panic(err) // bodies have only strings, numbers and decoded JSON
	}
	return post(address, "application/json", string(text), confirms)
}

// postForm returns a POST request with a form.
func postForm(address string, fields map[string]string, confirms func(answer) bool) request {
	return post(address, "application/x-www-form-urlencoded", encode(fields), confirms)
}

// encode returns the fields that aren't empty as a form or a query.
func encode(fields map[string]string) string {
	values := url.Values{}
	for key, value := range fields {
		if value != "" {
			values.Set(key, value)
		}
	}
	return values.Encode()
}

// followedBy returns r with a request to send after r has succeeded.
func (r request) followedBy(next request) request {
	r.then = func(answer) []request { return []request{next} }
	return r
}

// basicAuth returns the Authorization value for a user, or "" if there is neither a user nor a password.
func basicAuth(user, password string) string {
	if user == "" && password == "" {
		return ""
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// build returns r for net/http. Errors contain no secrets.
func (r request) build(ctx context.Context) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, r.url, strings.NewReader(r.body))
	switch {
	case err != nil:
		return nil, errors.New("it has a character that isn't allowed in a request")
	case req.URL.Host == "": // a port alone means this server
		return nil, errors.New("it has no host")
	case req.URL.Scheme != "http" && req.URL.Scheme != "https":
		return nil, errors.New("its scheme must be https or http")
	}
	req.Header.Set("User-Agent", "are-we-alive")
	for name, value := range r.header {
		if strings.ContainsFunc(name+value, breaksHeader) || strings.ContainsAny(name, " \t:") {
			return nil, errors.New("it has a character that isn't allowed in a header")
		}
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	if host := req.Header.Get("Host"); host != "" {
		req.Host = host
	}
	return req, nil
}

func breaksHeader(r rune) bool { return r <= unicode.MaxASCII && unicode.IsControl(r) && r != '\t' }
