package documents

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// server is a server as the guides' reader has it after installing the package. It has its own host name, network and
// directories, and a stand-in for systemd.
type server struct {
	t    *testing.T
	name string
	pid  string // of the process that holds its namespaces
}

// hostsFile has the names that the guides use. db2 is db1 after it was renamed.
const hostsFile = `127.0.0.1 localhost
10.0.0.1 web1
10.0.0.2 web2
10.0.0.3 db1 db2
10.0.0.254 ntfy.example.com shop.example.com blog.example.com
`

// newServers returns three servers on one network. The test must have a host of its own.
func newServers(t *testing.T) (web1, web2, db1 server) {
	t.Helper()
	rig.Must(t, "sh", "-ec", `
		ip addr flush dev lo scope global
		ip link add name switch up type bridge
		ip addr add 10.0.0.254/24 dev switch
		mount -t tmpfs -o mode=755 tmpfs /mnt
		install -m 755 -t /mnt "$1" "$2" testdata/systemctl
		id _awa-agent || useradd --system --user-group _awa-agent
		install -D -m 644 -t /etc/systemd/system ../../packaging/systemd/awa-agent.service`,
		"sh", program.Path("awa-agent"), program.Path("check_awa"))
	replaceFile(t, "/etc/hosts", hostsFile)
	replaceFile(t, "/etc/resolv.conf", "nameserver 127.0.0.1\n")
	return newServer(t, "web1", 1), newServer(t, "web2", 2), newServer(t, "db1", 3)
}

// replaceFile writes a public file. The old one may be a link to a file of the machine.
func replaceFile(t *testing.T, file, text string) {
	t.Helper()
	source := t.TempDir() + "/source"
	rig.Write(t, source, text)
	rig.Install(t, source, file, "644")
}

func newServer(t *testing.T, name string, number int) server {
	t.Helper()
	holder := exec.Command("unshare", "--mount", "--uts", "--net", "sh", "-ec", `
		hostname "$0"
		for dir in /etc/are-we-alive /root /run /var; do
			mount -t tmpfs -o mode=755,size=1g tmpfs $dir
		done
		mkdir -p -m 755 /run/systemd /run/systemd/system /var/lib
		echo ready
		exec sleep infinity`, name)
	log, _ := rig.StartServer(t, holder)
	rig.AwaitText(t, log.String, "ready")
	s := server{t, name, strconv.Itoa(holder.Process.Pid)}
	rig.Must(t, "ip", "link", "add", "name", name, "master", "switch", "up", "type", "veth", "peer", "eth0", "netns", s.pid)
	s.must(fmt.Sprintf("ip link set lo up; ip link set eth0 up; ip addr add 10.0.0.%d/24 dev eth0", number))
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := os.ReadFile(s.path("/run/awa-agent.log")) // the agent may never have started
			t.Logf("the agent of %s:\n%s", name, log)
		}
	})
	return s
}

// path returns the path at which the test sees a file of the server.
func (s server) path(file string) string { return "/proc/" + s.pid + "/root" + file }

// asReader makes a shell stop at the first failure. The umask is a hardened server's, and check_awa prints the table
// that a terminal gets.
const asReader = `set -e
umask 077
cd
check_awa() { command check_awa -o table "$@"; }
`

// run runs commands as root, and returns what they print followed by "exit N".
func (s server) run(commands string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "nsenter", "--target", s.pid, "--mount", "--uts", "--net",
		"bash", "-c", asReader+commands)
	cmd.Env = []string{"PATH=/mnt:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "USER=root", "LANG=C.UTF-8", "TZ=UTC",
		"COLUMNS=100"}
	return rig.OutputOf(s.t, cmd)
}

// must runs commands, which must succeed and print the patterns.
func (s server) must(commands string, patterns ...string) {
	s.t.Helper()
	if err := rig.Mismatch(s.run(commands), append(patterns, "exit 0$")...); err != nil {
		s.t.Fatalf("on %s: %s: %v", s.name, commands, err)
	}
}

// await runs commands until they print the patterns.
func (s server) await(commands string, patterns ...string) {
	s.t.Helper()
	rig.AwaitText(s.t, func() string { return s.run(commands) }, patterns...)
}

// token returns the token of the server's cluster.
func (s server) token() string {
	s.t.Helper()
	line, _, _ := strings.Cut(s.run("awa-agent init --show-join"), "\n")
	return line[strings.LastIndex(line, " ")+1:]
}

// serveExampleCom plays the chat and the websites of hostsFile, with a certificate that the servers trust.
func serveExampleCom(t *testing.T) {
	t.Helper()
	listener, err := net.Listen("tcp", "10.0.0.254:443")
	testaid.NoError(t, err)
	answer := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"id": "1", "event": "message", "status": "healthy"}`)
	}
	service := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(answer)}}
	service.StartTLS()
	t.Cleanup(service.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: service.Certificate().Raw})
	replaceFile(t, "/etc/ssl/certs/ca-certificates.crt", string(certificate))
}
