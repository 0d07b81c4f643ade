package awa_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestWebsite_Target(t *testing.T) {
	for url, want := range map[string]string{
		"https://shop.example.com/health":                 "shop.example.com:443",
		"HTTP://shop.example.com":                         "shop.example.com:80",
		"https://[2001:db8::9]:5001/":                     "[2001:db8::9]:5001",
		"https://example.com/?author=me&keyword=a&design": "example.com:443",
		"https://example.com/?monkey=1&passenger=2&key=":  "example.com:443",
		"https://example.com/@me?to=me@example.com":       "example.com:443",
		"https://example.com?to=me@example.com":           "example.com:443",
	} {
		host, port, err := awa.Website{URL: url}.Target()
		if got := awa.Addr(host, port); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", url, got, err, want)
		}
	}
}

func TestWebsite_Target_refusesSecrets(t *testing.T) {
	for _, rest := range []string{
		"admin:s3cret@example.com/", "s3cret@example.com", "u:12#s3cret@example.com/",
		"admin:s3/cret@example.com/", "admin:s3#cret@example.com/",
		"example.com/?token=s3cret", "example.com/?a=b&api_key=s3cret", "example.com/?apiKey=s3cret",
		"example.com/?APIKEY=s3cret", "example.com/?X-Amz-Signature=s3cret", "example.com/#access_token=s3cret",
		"example.com/;pass=s3cret", "example.com/?user[password]=s3cret", "example.com/?authtoken=s3cret",
	} {
		if _, _, err := (awa.Website{URL: "https://" + rest}).Target(); !errors.Is(err, awa.ErrSecretInURL) {
			t.Errorf("%s: got %v, want ErrSecretInURL", rest, err)
		}
	}
}

func TestWebsite_Target_namesTheMistake(t *testing.T) {
	for want, site := range map[string]awa.Website{
		"not valid":         {URL: "ftp://example.com/"},
		"write it like":     {URL: "https:///health"},
		"%20":               {URL: "https://example.com/a b"},
		"xn--":              {URL: "https://bücher.example/"},
		"link-local":        {URL: "http://[::ffff:169.254.7.7]/"},
		"every address":     {URL: "http://0.0.0.0/"},
		"not a port":        {URL: "http://example.com:0/"},
		"at most 500":       {URL: "http://example.com/" + strings.Repeat("a", 500)},
		"200 to 599":        {URL: "http://example.com/", Status: []int{200, 99}},
		"from 0.1s to 10s":  {URL: "http://example.com/", Timeout: awa.Seconds(time.Minute)},
		"one server's":      {URL: "http://example.com/", Connect: "http://10.0.0.5/"},
		"is loopback":       {URL: "http://example.com/", Connect: "localhost:81"},
		"fe80::7 is a link": {URL: "http://example.com/", Connect: "[fe80::7]:81"},
		"control character": {URL: "http://example.com/", Contains: "a\nb"},
	} {
		if _, _, err := site.Target(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error with %q", site, err, want)
		}
	}
}

func TestWebsite_ConnectHost(t *testing.T) {
	for connect, want := range map[string]string{"": "example.com", "web1": "web1", "[2001:db8::9]:81": "2001:db8::9"} {
		if got := (awa.Website{URL: "http://example.com/", Connect: connect}).ConnectHost(); got != want {
			t.Errorf("%q: got %q, want %q", connect, got, want)
		}
	}
}

func TestNode_Kind_website(t *testing.T) {
	port := awa.Node{Host: "example.com", Port: 443}.WithTCP([]awa.Port{443})
	site := port.WithWebsite(&awa.Website{URL: "https://example.com/"})
	if site.Kind() != awa.KindHTTP || site.ShownAddr() != "https://example.com/" || port.Website() != nil {
		t.Errorf("got kind %s at %s, want a website at its URL", site.Kind(), site.ShownAddr())
	}
	port.Extra[awa.KeyHTTP] = json.RawMessage(`true`)
	if port.Kind() != awa.KindTCP {
		t.Errorf("a user's own key http makes the node %s, want tcp", port.Kind())
	}
}

func TestParseStatuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                     "",
		"401 200,401":          "200,401",
		"200-299, 401":         "200-299,401",
		"200 - 299, 401–403":   "200-299,401-403",
		"200-201,203,204,205":  "200,201,203-205",
		"300-599,200-399,204":  "200-599",
		"204-204,597,598,,599": "204,597-599",
	} {
		codes, err := awa.ParseStatuses(text)
		if got := awa.FormatStatuses(codes); err != nil || got != want {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"4O1", "2xx", "99", "600", "299-200", "200-", "-200", "100-299", "200-600", "200-250-299"} {
		if codes, err := awa.ParseStatuses(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, codes)
		}
	}
}
