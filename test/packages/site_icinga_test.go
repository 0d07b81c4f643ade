//go:build system && site

package packages

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"are-we-alive/test/support/testaid"
)

// slowestHostMail is more than Icinga's default template needs to mail about a dead host: three attempts.
const slowestHostMail = 3 * time.Minute

const validateIcinga = "icinga2 daemon --validate --log-level warning"

// icinga is the office's Icinga. It runs under Debian's unit, with the default templates and notification rules.
type icinga struct {
	*server
}

// recordMail replaces mail(1). It writes the arguments, a tab, and the check's output.
const recordMail = `#!/bin/sh
printf '%s\t%s\n' "$*" "$(sed -n 's/^Info: *//p')" >>/srv/mails
`

// newIcinga replaces Debian's sample objects by a host for each server and device. Call it before the server boots.
func newIcinga(m *server) icinga {
	i := icinga{m}
	i.write("/etc/icinga2/conf.d/services.conf", "")
	i.write("/etc/icinga2/conf.d/apt.conf", "")
	i.writeHosts(slices.Collect(maps.Keys(m.site.addresses)))
	i.write("/usr/local/bin/mail", recordMail)
	i.write("/srv/mails", "")
	testaid.NoError(m.t, os.Chmod(m.path("/usr/local/bin/mail"), 0o755))
	testaid.NoError(m.t, os.Chmod(m.path("/srv/mails"), 0o666))
	return i
}

// writeHosts writes the site's own hosts.
func (i icinga) writeHosts(names []string) {
	i.site.log("%s: Icinga's hosts.conf has %d hosts", i.name, len(names))
	text := ""
	for _, name := range names {
		text += fmt.Sprintf(`object Host "%s.%s" {
	import "generic-host"
	address = %q
	vars.notification.mail = { groups = [ "icingaadmins" ] }
}
`, name, domain, i.site.addresses[name])
	}
	i.write("/etc/icinga2/conf.d/hosts.conf", text)
}

// setUp follows the guides: the checks ask three agents, and the site's host template gets our line.
func (i icinga) setUp() {
	i.do(codeOf(i.t, "docs/install.md", "A monitoring host")[1])
	i.do(`sed -i '/check_command = "hostalive"/a import "awa-host"' /etc/icinga2/conf.d/templates.conf`)
	i.do(codeOf(i.t, "docs/icinga-and-nagios.md", "Your hosts in Icinga")[0])
	i.site.judge("Icinga's check", i.compareOwnCheck())
}

// compareOwnCheck checks a healthy node as Icinga does: as its user, and without HOME, which its unit doesn't set.
func (i icinga) compareOwnCheck() error {
	const asIcinga = "setpriv --reuid nagios --regid nagios --init-groups env -i "
	return i.compareCheck(asIcinga+"/usr/lib/nagios/plugins/check_awa -H web1 -H web2 -H web3 --node "+i.name,
		truth{})
}
