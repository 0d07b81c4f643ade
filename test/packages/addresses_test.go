//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestDebian_withoutDNS follows the README on servers whose names only they themselves resolve.
func TestDebian_withoutDNS(t *testing.T) {
	t.Parallel()
	testaid.ReleaseOnly(t)
	s := newThreeServers(t, "")
	s.agents[1].write("/etc/hosts", "127.0.0.1 localhost\n"+s.agents[1].address+" web2\n")
	s.followReadme(subnet+"1", subnet+"2", subnet+"3")
}

// TestDebian_fullNames follows the README where DNS has only full names, and no server has a search domain.
func TestDebian_fullNames(t *testing.T) {
	t.Parallel()
	testaid.ReleaseOnly(t)
	var records string
	var full []string
	for n := 1; n <= 3; n++ {
		full = append(full, fmt.Sprintf("web%d.%s", n, domain))
		records += fmt.Sprintf("%s%d %s\n", subnet, n, full[n-1])
	}
	s := newThreeServers(t, records)
	s.agents[0].write("/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 "+full[0]+" web1\n")
	s.followReadme(full...)
}

// TestDebian_unknownName joins a server that can't resolve the name under which the first server is listed. That name
// works for the second server, so it stays, and the new server borrows its address.
func TestDebian_unknownName(t *testing.T) {
	t.Parallel()
	testaid.ReleaseOnly(t)
	s := newThreeServers(t, "")
	first, second, third := s.agents[0], s.agents[1], s.agents[2]
	second.write("/etc/hosts", "127.0.0.1 localhost\n"+first.address+" web1\n")
	for _, m := range s.agents {
		m.powerOn()
	}
	s.agents = s.agents[:2]
	s.setUpCluster()
	third.install(file(t, theStage.first, debs[0]))
	wantText(t, "join", third.must("awa-agent", "join", second.address, first.token()), "AWA OK", "web1:25483")
}

// TestDebian_twoInterfaces follows the README on servers without DNS, whose default route and first address lead to
// no other server. Each also has a container bridge.
func TestDebian_twoInterfaces(t *testing.T) {
	t.Parallel()
	s := newThreeServers(t, "")
	for i, m := range s.agents {
		for device, address := range map[string]string{"wan": fmt.Sprint("203.0.113.", i+1), "docker0": "172.17.0.1"} {
			m.ip("link add " + device + " type bridge")
			m.ip("address add " + address + "/24 dev " + device)
			m.ip("link set " + device + " up")
		}
		m.ip("route replace default via 203.0.113.254")
		// Interfaces are listed by index, so move the site's interface to the end.
		s.hub.ip("link delete " + m.name)
		s.hub.ip(fmt.Sprintf("link add %s master eth0 type veth peer name eth1 netns %s", m.name, m.network))
		m.ip("address add " + m.address + "/24 dev eth1")
		m.ip("link set eth1 up")
	}
	s.followReadme(subnet+"1", subnet+"2", subnet+"3")
}

// newThreeServers returns a site with three servers that are switched off. Its name server has the given records.
func newThreeServers(t *testing.T, records string) *site {
	s := newSite(t, "three", "nameserver "+hubAddress+"\n")
	s.hub.serveNames(records)
	for n := 1; n <= 3; n++ {
		s.agents = append(s.agents, s.addServer(fmt.Sprint("web", n), n, theStage.tree))
	}
	return s
}

// followReadme sets up the cluster, and checks that its servers are listed under hosts. Neither a second init nor a
// restart of the first server's agent may change that.
func (s *site) followReadme(hosts ...string) {
	for _, m := range s.agents {
		m.powerOn()
	}
	s.setUpCluster()
	first := s.agents[0]
	first.do("systemctl restart awa-agent")
	wantText(s.t, "init", first.do("awa-agent init"), "awa-agent join "+hosts[0])
	for _, m := range s.agents {
		m.awaitOK(len(s.agents))
	}
	var nodes []struct{ Host string }
	testaid.NoError(s.t, json.Unmarshal([]byte(first.sh("awa-agent node list -o json")), &nodes))
	var listed []string
	for _, n := range nodes {
		listed = append(listed, n.Host)
	}
	if !slices.Equal(listed, hosts) {
		s.t.Errorf("the hosts are %q, want %q", listed, hosts)
	}
	if out := first.do("awa-agent doctor"); strings.Contains(out, "✗") {
		s.t.Errorf("doctor finds a fault:\n%s", out)
	}
}
