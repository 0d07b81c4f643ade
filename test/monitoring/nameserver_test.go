//go:build system

package monitoring

import (
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestPlugin_silentNameServers runs many checks at once, without a home directory, while only the last name server
// answers.
func TestPlugin_silentNameServers(t *testing.T) {
	if !rig.OwnHost(t, "dnsmasq", "nagios4") {
		return
	}
	installPlugin(t, rig.NewSite(t, "10.0.0", "web1"))
	for _, addr := range []string{"127.0.0.51:53", "127.0.0.52:53"} {
		silent, err := net.ListenPacket("udp", addr)
		testaid.NoError(t, err)
		defer silent.Close()
	}
	rig.StartServer(t, exec.Command("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv",
		"--no-hosts",
		"--local=/#/", "--user=root", "--pid-file=", "--bind-interfaces", "--listen-address=127.0.0.54",
		"--host-record=first.site.test,10.0.0.1"))
	check := func() string {
		cmd := rig.AsUser(t, "nagios", nagiosPlugins+"/check_awa", "-H", "first")
		cmd.Env = []string{}
		return rig.OutputOf(t, cmd)
	}
	useNameServers := func(settings string) {
		const search = "search a.test b.test c.test d.test e.test site.test\n"
		testaid.NoError(t, os.Remove("/etc/resolv.conf")) // it can be a link out of this host's /etc
		testaid.NoError(t, os.WriteFile("/etc/resolv.conf", []byte(search+settings+"nameserver 127.0.0.54\n"), 0o644))
	}
	useNameServers("")
	rig.AwaitText(t, check, "^AWA OK")

	for _, settings := range []string{
		"nameserver 127.0.0.51\n",
		"nameserver 127.0.0.51\nnameserver 127.0.0.52\n",
		"options rotate\nnameserver 127.0.0.51\n",
	} {
		useNameServers(settings)
		var outputs [32]string
		var checks sync.WaitGroup
		for n := range outputs {
			checks.Go(func() { outputs[n] = check() })
		}
		checks.Wait()
		for _, output := range outputs {
			rig.WantText(t, settings+output, "\nAWA OK")
		}
	}
}

// TestPlugin_stubResolver asks a name server that refuses a name without a domain, as systemd-resolved does.
func TestPlugin_stubResolver(t *testing.T) {
	if !rig.OwnHost(t, "dnsmasq") {
		return
	}
	rig.StartServer(t, exec.Command("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
		"--local=/a.test/b.test/", "--user=root", "--pid-file=", "--bind-interfaces", "--listen-address=127.0.0.53"))
	for search, want := range map[string]string{
		"a.test b.test":       "no such host",
		"a.test refused.test": "server misbehaving",
		".":                   "server misbehaving",
	} {
		testaid.NoError(t, os.Remove("/etc/resolv.conf"))
		rig.Write(t, "/etc/resolv.conf", "nameserver 127.0.0.53\nsearch "+search+"\n")
		rig.AwaitText(t, func() string { return rig.RunLine(t, "/", "check_awa -H typo -o json").Out }, want)
	}
}
