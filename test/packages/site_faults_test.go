//go:build system

package packages

import "slices"

// fault is an observation in one step of a site's life, and what is wrong with it.
type fault struct {
	site, step, what, wrong string
}

// knownFaults has the observations that are wrong today. A site's test fails if another one is wrong, and if one of
// these is right.
var knownFaults = []fault{
	{"pair", "patch night", "wait for the node",
		"Under maintenance, --node with --wait passes while the server is down."},
	{"pair", "patch night", "chat", "A service that needs 20 s to start raises an alarm after a clean reboot."},

	{"office", "the import", "node list", "Each agent is listed again under its full name."},
	{"office", "the first server dies", "cause in the mail",
		"An existing host keeps its ping, so its mail has no cause."},
	{"office", "patch night", "settings", "The playbook deletes the channel that was added by hand."},
	{"office", "patch night begins", "wait between servers", "The printer that is switched off stops the night."},
	{"office", "patch night", "chat", "A service that needs 20 s to start raises an alarm after a clean reboot."},
	{"office", "patch night", "mails", "Icinga mails about an existing host whose node is under maintenance."},
	{"office", "a new key", "Icinga's check", "The playbook leaves Icinga's user with the old key."},
	{"office", "the first name server dies", "Icinga's check", "Without a home directory, the check times out."},
	{"office", "the original dies", "check", "The clone takes the node, and the check is OK."},
	{"office", "the original dies", "chat", "The dead server is reported as back."},
	{"office", "two servers are retired", "Icinga's configuration",
		"Icinga can't start once a node's host is deleted."},
}

// knownFault returns what is wrong with an observation of the current step, or "".
func (s *site) knownFault(what string) string {
	for _, f := range knownFaults {
		if f.site == s.name && f.step == s.step && f.what == what {
			return f.wrong
		}
	}
	return ""
}

// end fails the test if the story has not come to one of its known faults.
func (s *site) end() {
	s.log("======== the end")
	for _, f := range knownFaults {
		if f.site == s.name && !slices.Contains(s.judged, f) {
			s.t.Errorf("knownFaults has %q, which was never observed", f)
		}
	}
}
