//go:build system

package monitoring

import (
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// shopSite is a website for nginx that redirects to HTTPS, and passes requests to an application.
const shopSite = `
server {
	listen 10.0.0.5:80;
	return 301 https://$host$request_uri;
}
server {
	listen 10.0.0.5:443 ssl http2;
	ssl_certificate     /etc/nginx/shop.pem;
	ssl_certificate_key /etc/nginx/shop.key;
	location / { proxy_pass http://127.0.0.1:8080; }
}
`

// TestIcinga_website watches a website behind nginx through its generated host. The application is down first and then
// starts, because a failing website is requested sooner than one that works.
func TestIcinga_website(t *testing.T) {
	if !rig.OwnHost(t, "icinga2", "nginx", "openssl") {
		return
	}
	const url = "http://shop.test/health"
	addShopToEtc(t) // before the agents start, which read the trusted certificates once
	s := rig.NewSite(t, "10.0.0", "web1 web2")
	installIcinga(t, s)
	startNginx(t)
	rig.Must(t, "rm", icingaConf+"/conf.d/are-we-alive-example.conf")
	rig.Must(t, "icinga2", "api", "setup", "--cn", icingaName)
	edit(t, icingaConf+"/conf.d/app.conf", `false`, `false, enable_service_checks = false`) // only forced checks run

	badGateway := say.Of(diagnosis.HTTPStatus).Detail("answers 502")
	s["web1"].MustRun("node add shop "+url+" --contains Welcome", badGateway.Why())
	h := newHostsScript(t, s, "icinga2", icingaConf+"/conf.d/awa-hosts.conf", "")
	rig.WantText(t, h.run(), "installed", "exit 0$")
	i := runIcinga(t, icingaName)

	i.awaitStates(map[string]int{"shop": 1, "shop!awa-node": 2})
	down, err := i.record("hosts", "shop")
	testaid.NoError(t, err)
	rig.WantText(t, down.Last.Output, "^AWA CRITICAL - "+say.Offline("shop"), badGateway.Why(), regexp.QuoteMeta(url),
		badGateway.Advice("shop"), "!Bad Gateway")
	rig.WantText(t, i.names("notifications"), "shop!mail-icingaadmin")
	rig.WantText(t, i.names("services"), "web1!ping4", "!shop!ping")

	startShop(t)
	i.awaitStates(map[string]int{"shop": 0, "shop!awa-node": 0})
}

// addShopToEtc gives shop.test an address, a trusted certificate, and a place in Debian's configuration of nginx.
func addShopToEtc(t *testing.T) {
	t.Helper()
	rig.Must(t, "sh", "-ec", `cd /etc/nginx
		echo 10.0.0.5 shop.test >>/etc/hosts
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop.test \
			-addext subjectAltName=DNS:shop.test -keyout shop.key -out shop.pem
		cp shop.pem /etc/ssl/certs`)
	testaid.NoError(t, os.RemoveAll("/etc/nginx/sites-enabled"))
	rig.Write(t, "/etc/nginx/sites-enabled/shop", shopSite)
}

// startNginx starts Debian's nginx, and waits until it answers.
func startNginx(t *testing.T) {
	t.Helper()
	rig.OwnFolder(t, "/var/lib/nginx", "/var/log/nginx")
	rig.StartServer(t, exec.Command("nginx", "-g", "daemon off;"))
	rig.AwaitText(t, func() string { return rig.ReadPage("http://shop.test/") }, "^502 ")
}

// startShop starts the application. Its page is long enough for nginx to compress it.
func startShop(t *testing.T) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:8080")
	testaid.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	go http.Serve(ln, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<html>"+strings.Repeat("<p>An article", 5000)+"<p>Welcome")
	}))
}
