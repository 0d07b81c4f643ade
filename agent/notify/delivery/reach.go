package delivery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"syscall"
)

// Reach returns an error if the network keeps texts from being delivered now. It connects to the service, if it knows
// where that is. In doubt it returns nil.
func (u URL) Reach(ctx context.Context, dial Dial) error {
	addrs := u.addresses()
	if len(addrs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { results <- connect(ctx, dial.orDefault(), addr) }()
	}
	var failure error
	reached := false
	for range addrs {
		failure = <-results
		if failure == nil {
			reached = true
			cancel()
		}
	}
	if reached {
		return nil
	}
	return fmt.Errorf("%s: %s", u, u.causeOf(failure))
}

// connect returns nil if the host of addr answers. If it refuses, the message itself gets a quick and better error.
func connect(ctx context.Context, dial Dial, addr string) error {
	conn, err := dial(ctx, "tcp", addr)
	switch {
	case err == nil:
		return conn.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		return nil
	}
	return err
}

// addresses returns the places of which one is the service, or nil if they are unknown or a proxy is set.
func (u URL) addresses() []string {
	parsed, err := url.Parse(u.reveal())
	if !slices.Contains(hasHost, u.service()) { // a hosted service
		parsed = u.endpoint()
	}
	if err != nil || parsed == nil || usesProxy(parsed.Host) {
		return nil
	}
	switch {
	case parsed.Port() != "":
		return []string{parsed.Host}
	case u.service() == "smtp", u.service() == "signal": // these have default ports of their own
		return nil
	}
	return []string{net.JoinHostPort(parsed.Hostname(), "443"), net.JoinHostPort(parsed.Hostname(), "80")}
}

func usesProxy(host string) bool {
	return slices.ContainsFunc([]string{"http", "https"}, func(scheme string) bool {
		proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: scheme, Host: host}})
		return proxy != nil || err != nil
	})
}
