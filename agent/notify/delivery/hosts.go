package delivery

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
)

// Dial opens a connection to a service or its proxy. TLS verifies the name, whichever address Dial chooses. A nil Dial
// is net.Dialer's.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

func (d Dial) orDefault() Dial {
	if d == nil {
		return new(net.Dialer).DialContext
	}
	return d
}

// Host returns the host that a message or a call connects to: the service's or its proxy's. It is "" if u is invalid.
func (u URL) Host() string { return u.host(http.ProxyFromEnvironment) }

func (u URL) host(proxyFor func(*http.Request) (*url.URL, error)) string {
	service := u.endpoint()
	if service == nil {
		return ""
	}
	proxy, _ := proxyFor(&http.Request{URL: service}) // nil for mail; a message reports the error
	return cmp.Or(proxy, service).Hostname()
}

// endpoint returns the URL that a message or a call goes to, or nil if u is zero or invalid.
func (u URL) endpoint() *url.URL {
	endpoint, _ := u.target()
	return endpoint
}

// target is like endpoint, and also reports whether u turns the certificate check off.
func (u URL) target() (endpoint *url.URL, insecure bool) {
	if u.IsZero() {
		return nil, false
	}
	if u.service() == "smtp" {
		settings, err := u.mailSettings(new(ignoredParts))
		if err != nil {
			return nil, false
		}
		return &url.URL{Scheme: "smtp", Host: settings.server()}, settings.skipTLSVerify
	}
	first := request{url: u.reveal()}
	if u.CheckHTTP() != nil {
		requests, err := u.requests(Test("check"), new(ignoredParts))
		if err != nil || len(requests) == 0 {
			return nil, false
		}
		first = requests[0]
	}
	endpoint, _ = url.Parse(first.url) // nil after an error
	return endpoint, first.insecure
}
