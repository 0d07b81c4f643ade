//go:build system

package packages

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"are-we-alive/test/support/testaid"
)

// A site uses a documentation network (RFC 5737), which exists only inside its namespaces.
const (
	subnet     = "198.51.100."
	hubAddress = subnet + "254"
	domain     = "example.test"
)

// sitePackages are on every server of a site: Python for Ansible and the chat, and jq for the packaged scripts.
var sitePackages = []string{"python3-apt", "openssh-server", "dnsmasq-base", "jq"}

// server is a machine with its own address on the site's switch.
type server struct {
	*machine
	site    *site
	address string
	uplink  *server // its switch
}

// bootHub boots the machine that is the site's switch. It also has the chat, and the addresses of the devices.
func (s *site) bootHub() {
	s.hub = s.unpack("hub", s.tree)
	s.hub.address = hubAddress
	// Without a fixed MAC address, a bridge takes the lowest of its ports', which changes when a server is added.
	s.hub.ip("link add eth0 address 02:00:00:00:00:01 type bridge")
	s.hub.ip("address add " + hubAddress + "/24 dev eth0")
	s.hub.ip("link set eth0 up")
	s.hub.start()
	s.hub.write("/srv/chat.py", chatServer)
	s.hub.sh("systemd-run --unit=chat python3 /srv/chat.py")
}

// plugIn makes a device answer pings and on port 22.
func (s *site) plugIn(name string, number int) {
	s.addresses[name] = subnet + strconv.Itoa(number)
	s.hub.ip("address add " + s.addresses[name] + "/24 dev eth0")
}

// unplug makes a device silent.
func (s *site) unplug(name string) {
	s.log("%s is switched off", name)
	s.hub.ip("address delete " + s.addresses[name] + "/24 dev eth0")
}

// addServer connects a new server, which is switched off. It has a copy of the given system, and the package file.
func (s *site) addServer(name string, number int, tree string) *server {
	return s.addServerTo(s.hub, name, subnet+strconv.Itoa(number), tree)
}

// connect plugs one of a server's interfaces into a switch, which is also its default gateway.
func (m *server) connect(device, address string, uplink *server) {
	m.uplink = uplink
	uplink.ip(fmt.Sprintf("link add %s master eth0 type veth peer name %s netns %s", m.name, device, m.network))
	m.ip("address add " + address + "/24 dev " + device)
	m.ip("link set " + device + " up")
	m.ip("route add default via " + uplink.address) // the hub has no way out
}

// addServerTo is like addServer for any switch.
func (s *site) addServerTo(uplink *server, name, address, tree string) *server {
	m := s.unpack(name, tree)
	m.address = address
	s.addresses[name] = address
	m.connect("eth0", address, uplink)
	m.copyIn(file(s.t, theStage.first, debs[0]))
	return m
}

// unpack returns a server with a copy of a system, and with its own network.
func (s *site) unpack(name, tree string) *server {
	m := &server{site: s}
	m.machine = &machine{t: s.t, name: name, network: s.newNetwork(), flags: []string{"--resolv-conf=off"}}
	m.replaceDisk(tree)
	m.ip("link set lo up")
	return m
}

// replaceDisk copies a system to a server that is down, and sets its name and a new machine id. The copies share the
// files below /usr, which dpkg replaces but never changes.
func (m *server) replaceDisk(tree string) {
	m.dir = filepath.Join(m.t.TempDir(), m.name)
	must(m.t, "sh", "-ec", `mkdir "$1"
		find "$0" -mindepth 1 -maxdepth 1 ! -name usr -exec cp -a -t "$1" {} +
		cp -al "$0/usr" "$1"`, tree, m.dir)
	id := make([]byte, 16)
	rand.Read(id)
	m.write("/etc/machine-id", fmt.Sprintf("%x\n", id))
	m.write("/etc/hostname", m.name+"\n")
	m.write("/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 "+m.site.ownNames(m.name)+"\n")
	m.write("/etc/resolv.conf", m.site.resolver)
}

// ownNames returns the names that Debian's installer writes beside 127.0.1.1.
func (s *site) ownNames(name string) string {
	if strings.Contains(s.resolver, domain) {
		return name + "." + domain + " " + name
	}
	return name
}

// newNetwork returns the id of a process that keeps a network namespace while its server reboots.
func (s *site) newNetwork() string {
	cmd := exec.Command("sleep", "infinity")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	testaid.NoError(s.t, cmd.Start())
	s.t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait() // reports the signal
	})
	return strconv.Itoa(cmd.Process.Pid)
}

// ip runs ip(8) in the server's network.
func (m *server) ip(args string) {
	m.t.Helper()
	m.inNetwork(strings.Fields("ip " + args)...)
}

// inNetwork runs one of this machine's programs in the server's network.
func (m *server) inNetwork(command ...string) {
	m.t.Helper()
	must(m.t, "nsenter", append([]string{"--target", m.network, "--net"}, command...)...)
}

func (m *server) powerOn() {
	m.site.log("%s boots", m.name)
	m.uplink.ip("link set " + m.name + " up")
	m.start()
}

// losePower takes the link down first, so that no connection is closed or refused.
func (m *server) losePower() {
	m.site.log("%s loses power", m.name)
	m.uplink.ip("link set " + m.name + " down")
	m.cutPower()
}

// shutDown runs systemctl reboot or poweroff. In both cases, the server stays down until powerOn.
func (m *server) shutDown(verb string) {
	m.try("systemctl " + verb) // may be killed before it returns
	m.awaitDown()
	m.uplink.ip("link set " + m.name + " down")
}

// serveNames starts a name server that has the given lines of a hosts file, and knows no other name.
func (m *server) serveNames(records string) {
	m.write("/srv/records", records)
	m.addService("names", "Type=forking\nExecStart=dnsmasq --no-resolv --no-hosts --addn-hosts=/srv/records "+
		"--local=/#/ --local-ttl=3600 --log-queries --log-facility=/srv/queries")
	m.site.nameServers = append(m.site.nameServers, m)
}

// addService starts a service, now and at each boot.
func (m *server) addService(name, settings string) {
	m.write("/etc/systemd/system/"+name+".service", "[Service]\n"+settings+"\n[Install]\nWantedBy=multi-user.target\n")
	m.sh("systemctl enable --now " + name)
}

// lines returns the complete lines of a file that may not exist yet. The server can be down.
func (m *server) lines(name string) []string {
	text, err := os.ReadFile(m.path(name))
	if !os.IsNotExist(err) {
		testaid.NoError(m.t, err)
	}
	all := strings.Split(string(text), "\n")
	return all[:len(all)-1]
}
