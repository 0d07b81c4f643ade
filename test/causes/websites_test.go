package causes

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/agent/probe/fetch"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/testaid"
)

// The name, host and text of the website. Its URL has no TLS, because no certificate of a test is trusted.
const (
	shop     = "shop"
	shopHost = "shop.example.test"
	shopText = "Add to cart"
)

// blog is the name of a second website. It has another host, and shares the faults of the first.
const blog = "blog"

// websiteFailures returns the failures of a website, including those whose cause it shares with servers.
func websiteFailures() []failure {
	const day = 24 * time.Hour
	answers := func(status int) func(*cluster) socket {
		return func(c *cluster) socket {
			return c.website(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		}
	}
	shows := func(host string, left time.Duration) func(*cluster) socket {
		return func(c *cluster) socket { return c.selfSignedServer(host, time.Now().Add(left)) }
	}
	all := []failure{
		{cause: diagnosis.NoAnswer, story: "a website drops all connection requests", begin: onHTTP((*cluster).blackHole)},
		{cause: diagnosis.PortClosed, story: "a web server is stopped", begin: onHTTP((*cluster).closedPort)},
		{cause: diagnosis.NoReply, story: "a website never replies", begin: onHTTP((*cluster).hungServer)},
		{cause: diagnosis.HTTPStatus, story: "a website answers 503", begin: onHTTP(answers(http.StatusServiceUnavailable))},
		{cause: diagnosis.HTTPStatus, story: "a website answers 403", begin: onHTTP(answers(http.StatusForbidden))},
		{cause: diagnosis.LacksText, story: "a website has an empty page", begin: onHTTP(answers(http.StatusOK))},
		{cause: diagnosis.Redirects, story: "a website redirects to itself",
			begin: onHTTP(func(c *cluster) socket { return c.redirectTo("/") })},
		{cause: diagnosis.BadReply, story: "an SSH server has a website's port", begin: onHTTP((*cluster).sshServer)},
		{cause: diagnosis.Handshake, story: "a website has no certificate", begin: onHTTPS((*cluster).brokenServer)},
		{cause: diagnosis.CertExpired, story: "a website's certificate has expired", begin: onHTTPS(shows(shopHost, -day))},
		{cause: diagnosis.CertName, story: "a website has another's certificate", begin: onHTTPS(shows("other.test", day))},
		{cause: diagnosis.CertUntrusted, story: "a website's certificate is self-signed", begin: onHTTPS(shows(shopHost, day))},
		{cause: diagnosis.CertDue, story: "a website's certificate has five days left", begin: func(o *observer) {
			o.seeWebsite(awa.WebResult{Status: http.StatusOK, CertEnd: o.now().Add(5 * day).Unix(), CertDue: o.now().Unix()})
		}},
		{cause: diagnosis.LookupFails, story: "a website works, and the name servers don't", begin: func(o *observer) {
			o.seeWebsite(awa.WebResult{Status: http.StatusOK, LookupFails: true})
		}},
		{cause: diagnosis.RequestsFail, story: "one of a website's two backends answers 502", begin: func(o *observer) {
			bad := awa.BadAnswers{Percent: 50, Error: "answers 502", Peer: "192.0.2.1", Mixed: true}
			o.seeWebsite(awa.WebResult{Status: http.StatusOK, Bad: &bad})
		}},
		{cause: diagnosis.OwnLine, story: "no website gets a connection", begin: onHTTP((*cluster).blackHole),
			nodes: []string{"web1", "db1", "web2", shop, blog}},
	}
	for i := range all {
		if all[i].nodes == nil {
			all[i].nodes = []string{"web1", "db1", "web2", shop}
		}
		all[i].doctor = ownWords
	}
	return all
}

// onHTTP lets a server take the website's port 80.
func onHTTP(server func(*cluster) socket) func(*observer) {
	return func(o *observer) { o.shop().set(fault{socket: server(o.cluster)}) }
}

// onHTTPS lets the website redirect to a server on its port 443.
func onHTTPS(server func(*cluster) socket) func(*observer) {
	return func(o *observer) {
		o.shop().set(fault{socket: o.redirectTo("https://" + shopHost + "/"), https: server(o.cluster)})
	}
}

func (o *observer) seeWebsite(web awa.WebResult) {
	o.shop().set(fault{seenAs: func(n *awa.NodeStatus) { n.Web = &web }})
}

func (c *cluster) shop() *agent {
	return c.agents[slices.IndexFunc(c.agents, func(a *agent) bool { return a.node.Name == shop })]
}

// asWebsite returns the node of a website.
func asWebsite(n awa.Node) awa.Node {
	n.UID = ""
	n.Host = n.Name + ".example.test"
	n.Port = 80
	return n.WithTCP([]awa.Port{n.Port}).WithWebsite(&awa.Website{URL: "http://" + n.Host + "/", Contains: shopText})
}

func (c *cluster) website(handle http.HandlerFunc) socket {
	return c.serve(&http.Server{Handler: handle})
}

func (c *cluster) workingWebsite() socket {
	return c.website(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, shopText) })
}

func (c *cluster) redirectTo(url string) socket {
	return c.website(http.RedirectHandler(url, http.StatusFound).ServeHTTP)
}

func (c *cluster) selfSignedServer(host string, end time.Time) socket {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	testaid.NoError(c.t, err)
	cert := &x509.Certificate{DNSNames: []string{host}, NotBefore: end.AddDate(0, -3, 0), NotAfter: end}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, public, private)
	testaid.NoError(c.t, err)
	return c.tlsServer(&tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}})
}

// requestWebsite is a prober that believes each request at once. It gives up before its caller does.
func (c *cluster) requestWebsite(ctx context.Context, call probe.Call, done func(probe.Result)) {
	network := fetch.Network{
		Addresses: func(context.Context, string) ([]string, error) { return []string{"192.0.2.1"}, nil },
		Dial:      c.dialWebsite,
	}
	go func() {
		ctx, cancel := context.WithTimeout(ctx, 200*latency)
		defer cancel()
		got := fetch.Get(ctx, *call.Node.Website(), network)
		got.Web.Confirmed = got.Err != nil
		done(probe.Result{Err: got.Err, RTT: 2 * latency, Web: &got.Web})
	}()
}

// dialWebsite connects to the socket behind one of the website's ports.
func (c *cluster) dialWebsite(ctx context.Context, _, addr string) (net.Conn, error) {
	switch f := c.shop().fault(); {
	case strings.HasSuffix(addr, ":443"):
		return f.https(ctx)
	case f.socket != nil:
		return f.socket(ctx)
	}
	return c.shop().socket(ctx)
}
