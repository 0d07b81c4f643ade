package documents

import (
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestGuides_procedures pastes the commands that hide a configuration, reset an agent, back up and restore a cluster,
// and rename and retire a server.
func TestGuides_procedures(t *testing.T) {
	testaid.Slow(t)
	if !rig.OwnHost(t, "unshare", "nsenter", "setpriv", "useradd") {
		return
	}
	documents := rig.Documents(t)
	lost := documents["docs/when-servers-are-lost.md"]
	web1, web2, db1 := newServers(t)
	web1.must("awa-agent init")
	join := "awa-agent join web1 - <<< " + web1.token()
	web2.must(join)
	db1.must(join + " --label role=db")
	awaitHealthy := func(patterns ...string) {
		t.Helper()
		web2.await("check_awa --health LAST_MAJORITY=warning", append(patterns, "AWA OK - 3 nodes online", "3 voters")...)
	}
	awaitHealthy()

	web2.must(documents["docs/notifications.md"].CodeOf("If the whole cluster dies")[0])

	// The first server is the hard case, because its configuration starts a new cluster.
	web1.must(lost.CodeOf("Reset an agent")[0])
	awaitHealthy()

	web1.must(lost.CodeOf("Make a backup")[0])
	web1.must("stat -c %a /var/backups/are-we-alive", "^700\n")
	for _, s := range []server{web1, web2, db1} {
		s.must("systemctl kill --signal=KILL awa-agent; rm -r /var/lib/are-we-alive /etc/are-we-alive/*")
	}
	web1.must("cp /var/backups/are-we-alive/list-* list.json; cp /var/backups/are-we-alive/etc-* etc.tar.gz")
	const unpack = "tar -xzf etc.tar.gz -C /etc"
	rig.WantText(t, rig.FileText(t, "../../docs/when-servers-are-lost.md"), "`"+unpack+"`")
	web1.must(unpack)
	web1.must(lost.CodeOf("All servers are lost")[0])
	web2.must(join)
	db1.must(join)
	awaitHealthy("role=db")

	const hostnamectl = `hostnamectl() { hostname "$2"; }` + "\n"
	db1.must(hostnamectl + documents["docs/daily-use.md"].CodeOf("Rename a server")[0])
	awaitHealthy(`\ndb2 .* db2:25483 +role=db`, "!db1")

	db1.must("awa-agent join web1 --my-name db3") // the guide's way to change only the node's name
	awaitHealthy(`\ndb3 .* db2:25483`)
	db1.must("awa-agent join web1 --my-name db2")

	retire := documents["docs/install.md"].CodeOf("Retire a server")
	web1.must(retire[0])
	db1.must(retire[1])
	web2.await("check_awa", "AWA OK - 2 nodes online")
}
