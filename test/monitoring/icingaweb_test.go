//go:build system

package monitoring

import (
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// webSiteHosts has hosts with an agent, a device, a host that is not a node, and two services of the whole cluster.
// The host rrd has fixed labels, and asks-web2 has no other agent to ask.
const webSiteHosts = `
template Host "site-host" {
	vars.ping_packets = 1
	import "awa-host"
}
object Host "web1" { import "site-host"; address = "10.0.0.1"; vars.awa_cluster = true }
object Host "web2" { import "site-host"; address = "10.0.0.2" }
object Host "nas" { import "site-host"; address = "10.0.0.4" }
object Host "switch" { import "site-host"; address = "10.0.0.5" }
object Host "rrd" { import "site-host"; address = "10.0.0.4"; vars.awa_node = "nas"; vars.awa_perfdata = "fixed" }
object Host "asks-web2" { check_command = "dummy"; vars.awa_cluster = true; vars.awa_agents = "10.0.0.2" }
object GraphiteWriter "graphs" { host = "127.0.0.1" }
object IcingaDB "icingadb" { host = "127.0.0.1" }
`

// TestIcinga_webPagesAndGraphite opens each host and service in Icinga DB Web, and reads the log of a Graphite writer.
func TestIcinga_webPagesAndGraphite(t *testing.T) {
	testaid.ReleaseOnly(t)
	if !rig.OwnHost(t, "icinga2", "ping", "icingadb", "mariadbd", "redis-server", "php") {
		return
	}
	s := newWizardMaster(t, 2)
	s.agents["web1"].MustRun("node add nas 10.0.0.4 --ping")
	rig.Write(t, masterHosts, webSiteHosts)
	graphite := receiveGraphite(t)
	web := startIcingaWeb(t)
	web.icinga = runIcinga(t, icingaName)

	pages := map[string]string{
		"web1": "PING OK.*web1 online", "web1!awa-node": "AWA OK - web1 online",
		"web2": "PING OK.*web2 online", "web2!awa-node": "AWA OK - web2 online",
		"nas": "PING OK.*nas online", "nas!awa-node": "AWA OK - nas online",
		"rrd": "PING OK.*nas online", "rrd!awa-node": "AWA OK - nas online",
		"switch": "PING OK.*ping only", "switch!awa-node": "AWA OK - switch is not a node",
		"web1!awa": "AWA OK - 3 nodes online", "asks-web2!awa": "AWA OK - 3 nodes online",
		"nas!awa-cluster": "the agent web1 answers", "nas!awa-pause": "No planned work",
	}
	web.wantPages(pages)
	rig.AwaitText(t, graphite.String, `nas\.services\.awa-node\.\S+\.online\.value 1 `)

	s.agents["web1"].MustRun("node maintain web1 --for 1h")
	s.agents["web2"].Kill()
	s.route("add", 2)
	s.route("add", 4)
	for _, name := range []string{"web2", "web2!awa-node"} {
		pages[name] = say.Offline("web2")
	}
	for _, name := range []string{"nas", "nas!awa-node", "rrd", "rrd!awa-node"} {
		pages[name] = say.Offline("nas")
	}
	pages["web1"] = "maintenance"
	pages["web1!awa-node"] = "maintenance"
	pages["web1!awa"] = "AWA CRITICAL"
	pages["asks-web2!awa"] = "no status"
	pages["nas!awa-pause"] = "held back for web1"
	web.wantPages(pages)
	rig.AwaitText(t, graphite.String, `nas\.services\.awa-node\.\S+\.offline\.value 1 `)

	// The writer warns of each U. Only fixed labels have one, and a ping without an answer, as with hostalive.
	expected := regexp.MustCompile(`(?m)^.*invalid perfdata.*('(rrd!awa-node|\S+!awa)'|value: rta=U).*\n`)
	log := web.icinga.log.String()
	rig.WantText(t, log, `invalid perfdata.*'rrd!awa-node'`)
	rig.WantText(t, expected.ReplaceAllString(log, ""), "!GraphiteWriter", "!critical/")
}

// receiveGraphite returns what a Graphite writer sends to the default port.
func receiveGraphite(t *testing.T) *testaid.Log {
	listener, err := net.Listen("tcp", "127.0.0.1:2003")
	testaid.NoError(t, err)
	received := new(testaid.Log)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if conn, err := listener.Accept(); err == nil {
			io.Copy(received, conn) // until Icinga ends
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		listener.Close()
		<-done
	})
	return received
}

// icingaWeb is a running Icinga DB Web.
type icingaWeb struct {
	t      *testing.T
	client *http.Client
	icinga *icinga
}

// icingaWebFiles is the configuration of Icinga Web. It trusts the web server's REMOTE_USER.
var icingaWebFiles = map[string]string{
	"config.ini":         "[global]\nmodule_path = /usr/share/icingaweb2/modules\n[logging]\nlog = php\n",
	"authentication.ini": "[server]\nbackend = external\n",
	"roles.ini":          "[all]\nusers = admin\npermissions = *\n",
	"resources.ini": "[db]\ntype = db\ndb = mysql\nhost = 127.0.0.1\ndbname = icingadb\nusername = root\n" +
		"password = unused\n",
	"modules/icingadb/config.ini": "[icingadb]\nresource = db\n",
	"modules/icingadb/redis.ini":  "[redis1]\nhost = 127.0.0.1\n",
}

// startIcingaWeb starts Debian's Icinga DB Web, and the servers that pass Icinga's results on to it.
func startIcingaWeb(t *testing.T) *icingaWeb {
	dir := t.TempDir()
	database := []string{"--no-defaults", "--user=root", "--datadir=" + dir + "/data", "--innodb-log-file-size=8M"}
	rig.Must(t, "mariadb-install-db", database...)
	socket := "--socket=" + dir + "/socket"
	database = append(database, socket, "--bind-address=127.0.0.1", "--skip-grant-tables")
	log, _ := rig.StartServer(t, exec.Command("mariadbd", database...))
	rig.AwaitText(t, log.String, "ready for connections")
	rig.Must(t, "mariadb", "--no-defaults", socket, "-e", "CREATE DATABASE icingadb")
	rig.Must(t, "mariadb", "--no-defaults", socket, "-e", "source /usr/share/icingadb/schema/mysql/schema.sql", "icingadb")

	log, _ = rig.StartServer(t, exec.Command("redis-server", "--bind", "127.0.0.1", "--port", "6380", "--save", ""))
	rig.AwaitText(t, log.String, "Ready to accept connections")
	rig.Write(t, dir+"/icingadb.yml", "database: {host: 127.0.0.1, database: icingadb, user: root}\n"+
		"redis: {host: 127.0.0.1}\nlogging: {output: console}\n")
	rig.StartServer(t, exec.Command("icingadb", "--config", dir+"/icingadb.yml"))

	for name, text := range icingaWebFiles {
		path := filepath.Join("/etc/icingaweb2", name)
		testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		rig.Write(t, path, text)
	}
	rig.Must(t, "mkdir", "-p", "/etc/icingaweb2/enabledModules")
	rig.Must(t, "ln", "-sf", "/usr/share/icingaweb2/modules/icingadb", "/etc/icingaweb2/enabledModules/")
	php := exec.Command("php", "-d", "session.save_path="+dir, "-S", "127.0.0.1:8080", "-t", "/usr/share/icingaweb2/public",
		"/usr/share/php/Icinga/Application/webrouter.php")
	php.Env = append(os.Environ(), "REMOTE_USER=admin")
	rig.StartServer(t, php)
	cookies, err := cookiejar.New(nil)
	testaid.NoError(t, err)
	return &icingaWeb{t: t, client: &http.Client{Jar: cookies, Timeout: time.Minute}}
}

// phpError matches an error that Icinga Web shows in place of a page, or inside it.
const phpError = `Uncaught|Unsupported operand|non-numeric|Division by zero|\.php[(:]\d+`

// wantPages waits until the page of each HOST or HOST!SERVICE matches its pattern. No page or list may show an error.
func (w *icingaWeb) wantPages(patterns map[string]string) {
	w.t.Helper()
	for name, pattern := range patterns {
		path := "host?name=" + name
		if host, service, isService := strings.Cut(name, "!"); isService {
			path = fmt.Sprintf("service?name=%s&host.name=%s", service, host)
		}
		var text string
		testaid.Await(w.t, 2*time.Minute, func() (err error) {
			if err := w.icinga.forceChecks(); err != nil {
				return err
			}
			if text, err = w.read(path); err != nil {
				return err
			}
			return rig.Mismatch(text, "!(Host|Service) not found", pattern+"|"+phpError)
		})
		rig.WantText(w.t, text, pattern, "!"+phpError)
	}
	for _, list := range []string{"hosts", "services"} {
		for _, view := range []string{"minimal", "common", "detailed"} {
			text, err := w.read(list + "?view=" + view)
			testaid.NoError(w.t, err)
			rig.WantText(w.t, text, "switch", "nas", "!"+phpError)
		}
	}
}

// read returns the text of a page, also of an error page.
func (w *icingaWeb) read(path string) (string, error) {
	resp, err := w.client.Get("http://127.0.0.1:8080/icingadb/" + path)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	text := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(string(page), " ")
	return html.UnescapeString(text), err
}
