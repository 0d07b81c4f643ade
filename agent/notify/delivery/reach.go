package delivery

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/words"
)

// Reach returns an error if the network keeps texts from being delivered now. It connects to the service, unless a proxy
// is set. In doubt it returns nil, and also if the service refuses: the message itself then gets a quick and better error.
func (u URL) Reach(ctx context.Context, dial Dial) error {
	service := u.endpoint()
	if service == nil {
		return nil
	}
	if proxy, err := http.ProxyFromEnvironment(&http.Request{URL: service}); proxy != nil || err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	err := realNetwork(dial).open(ctx, service)
	if err == nil || errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	return fmt.Errorf("%s: %s", u, u.causeOf(err))
}

// Connect returns an error unless this server reaches the service. It opens a TCP connection to the address that a
// message would go to, and closes it without sending anything. It takes at most 15 s, and returns nil if u is invalid.
// Errors contain no secrets.
//
// A proxy must grant a tunnel to the service. For plain HTTP it only has to accept the connection, because it judges each
// request.
func (u URL) Connect(ctx context.Context, dial Dial) error { return realNetwork(dial).connect(ctx, u) }

func (n *network) connect(ctx context.Context, u URL) error {
	service := u.endpoint()
	if service == nil {
		return nil
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, n.sendWithin)
	defer cancel()
	req := &http.Request{URL: service}
	err := n.open(ctx, service)
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return fmt.Errorf("%s: %w", u, ctx.Err())
	case errors.Is(err, context.DeadlineExceeded):
		took := words.Duration(time.Since(began).Round(time.Second))
		return fmt.Errorf("%s: no connection within %s%s", u, took, n.proxyAdvice(req))
	}
	return fmt.Errorf("%s: %s", u, n.explain(u, req, err))
}

// open connects to an endpoint, through its proxy if it has one, and closes the connection.
func (n *network) open(ctx context.Context, service *url.URL) error {
	proxy, err := n.proxy(&http.Request{URL: service})
	if err != nil {
		return err
	}
	if proxy != nil {
		return n.openThrough(ctx, proxy, service)
	}
	conn, err := n.dial(ctx, "tcp", addressOf(service))
	if err != nil {
		return err
	}
	conn.Close()
	return nil
}

// errGranted makes net/http close a tunnel before it starts TLS.
var errGranted = errors.New("the proxy has granted the tunnel")

func (n *network) openThrough(ctx context.Context, proxy, service *url.URL) error {
	transport := &http.Transport{
		Proxy:           http.ProxyURL(proxy),
		DialContext:     n.dial,
		TLSClientConfig: &tls.Config{RootCAs: n.roots},
		OnProxyConnectResponse: func(ctx context.Context, proxy *url.URL, req *http.Request, res *http.Response) error {
			if err := checkTunnel(ctx, proxy, req, res); err != nil {
				return err
			}
			return errGranted
		},
	}
	scheme := service.Scheme
	if strings.HasPrefix(proxy.Scheme, "socks") { // it makes a tunnel for either scheme, and http starts no TLS
		scheme = "http"
	}
	conn, err := transport.NewClientConn(ctx, scheme, addressOf(service))
	switch {
	case err == nil:
		conn.Close()
	case !errors.Is(err, errGranted):
		return err
	}
	return nil
}

// addressOf returns the host and port of an endpoint. It has net/http choose them, which also converts an international
// name to ASCII.
func addressOf(service *url.URL) string {
	addr := service.Host
	transport := &http.Transport{DialContext: func(_ context.Context, _, chosen string) (net.Conn, error) {
		addr = chosen
		return nil, errors.ErrUnsupported
	}}
	transport.RoundTrip(&http.Request{URL: service, Header: http.Header{}}) // for mail, it fails before it dials
	return addr
}

// IsLocal reports whether the service's host is localhost or a loopback address, so that u means another service on each
// server. It ignores the proxy, and looks up no name.
func (u URL) IsLocal() bool {
	service := u.endpoint()
	if service == nil {
		return false
	}
	host, _, _ := strings.Cut(service.Hostname(), "%") // without the zone
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	switch host = strings.ToLower(strings.TrimSuffix(host, ".")); host {
	case "", "localhost", "localhost.localdomain", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback":
		return true
	}
	return strings.HasSuffix(host, ".localhost")
}
