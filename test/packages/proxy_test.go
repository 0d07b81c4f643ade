//go:build system

package packages

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// TestDebian_proxy adds a chat that only the proxy can find, from a shell that has the proxy.
func TestDebian_proxy(t *testing.T) {
	t.Parallel()
	m := bootTree(t, "web1", treeWith(t, "proxy", "tinyproxy"), nil)
	m.install(file(t, theStage.first, debs[0]))
	m.write("/etc/hosts.proxy", "127.0.0.1 localhost chat.example\n")
	m.write("/etc/systemd/system/tinyproxy.service.d/hosts.conf", "[Service]\nBindReadOnlyPaths=/etc/hosts.proxy:/etc/hosts\n")
	m.write("/usr/local/bin/chat", `use IO::Socket::INET;
$s = IO::Socket::INET->new(Listen => 9, LocalPort => 8080, ReuseAddr => 1) or die;
while ($c = $s->accept) {
	$length = 0;
	while (($line = <$c>) =~ /\S/) { $length = $1 if $line =~ /^Content-Length: (\d+)/i }
	read $c, $text, $length;
	print STDERR "$text\n";
	print $c "HTTP/1.0 200 OK\r\n\r\n";
	close $c;
}
`)
	m.sh(`set -e
		systemd-run -q --unit=chat perl /usr/local/bin/chat
		echo 'BasicAuth ops geheim' >>/etc/tinyproxy/tinyproxy.conf
		systemctl daemon-reload && systemctl restart tinyproxy && awa-agent init`)
	const shell = "export http_proxy=http://ops:geheim@127.0.0.1:8888\n"
	const add = shell + "awa-agent notify add --local generic+http://chat.example:8080/geheim"
	const config = "cat /etc/are-we-alive/cluster_info.json; stat -c '%U:%G %a' /etc/are-we-alive/cluster_info.json"
	step := strings.TrimSpace(codeOf(t, "docs/reference/services.md", "Proxy")[0])

	before := m.sh(config)
	refused := m.run("sh", "-c", add)
	wantText(t, "notify add", refused.all(), "HTTP_PROXY", step, "nothing was changed")
	if after := m.sh(config); refused.code != 1 || after != before || strings.Contains(refused.all(), "geheim") {
		t.Fatalf("notify add exits with %d and prints\n%s\nThe file was\n%s\nand is\n%s", refused.code, refused.all(), before,
			after)
	}

	m.follow(usualUmask + shell + step)
	wantText(t, "the proxy's file", m.sh("stat -c %a /etc/are-we-alive/environment"), "600\n")
	wantText(t, "the second notify add", m.sh(add), "accepted", "Reloaded")
	m.must("awa-agent", "node", "add", "dead", "127.0.0.99", "1")
	testaid.Await(t, bootMost, func() error {
		if told := m.must("journalctl", "-u", "chat", "-o", "cat"); !strings.Contains(told, say.Offline("dead")) {
			return fmt.Errorf("the chat got\n%s", told)
		}
		return nil
	})
}
