//go:build system

package monitoring

import (
	"os"
	"testing"

	"are-we-alive/test/support/debian"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// ownHostWithIcinga214 is like rig.OwnHost, for a test that calls inDebian13.
func ownHostWithIcinga214(t *testing.T, programs ...string) bool {
	t.Helper()
	return rig.OwnHostAfter(t, func() { debian13(t) }, append(programs, "debootstrap")...)
}

// debian13 returns the directory of a Debian 13 with Icinga 2.14. The first call on a machine needs the network.
func debian13(t *testing.T) string {
	t.Helper()
	cache, err := debian.Cache()
	testaid.NoError(t, err)
	tree, err := cache.Bootstrap("trixie", "icinga2-bin", "monitoring-plugins-basic", "faketime")
	testaid.NoError(t, err)
	return tree
}

// inDebian13 returns the words that run a command with the /usr of Debian 13, to which it adds check_awa.
func inDebian13(t *testing.T) []string {
	t.Helper()
	tree := debian13(t)
	rig.OwnFolder(t, tree+nagiosPlugins)
	rig.Install(t, program.Path("check_awa"), tree+nagiosPlugins+"/check_awa", "755")
	// Its ping has no capability, and relies on this setting.
	testaid.NoError(t, os.WriteFile("/proc/sys/net/ipv4/ping_group_range", []byte("0 65535"), 0o644))
	const script = `mount --rbind "$0/usr" /usr && exec "$@"`
	rig.WantText(t, rig.Must(t, "unshare", "--mount", "sh", "-c", script, tree, "icinga2", "--version"), `version: r2\.14\.`)
	return []string{"unshare", "--mount", "sh", "-c", script, tree}
}
