package hosts

import (
	"time"

	"are-we-alive/pkg/awa"
)

// A maintenance pauses the reminders about a node's problem. If the problem outlasts it, one reminder follows soon. The
// checks keep their state meanwhile, with check_awa --last-state. A real downtime would send mails of its own.

const (
	// silenceMark starts a comment with a node's name and the Unix time at which its maintenance ended, or 0 while it lasts.
	silenceMark = "# silence: "
	// Nagios gets nagiosReminder as its interval, in minutes, for remindFor after a maintenance. That is one reminder.
	// The interval counts from the last notification, so none is sent if that came less than 2 min before the end.
	nagiosReminder = "5"
	remindFor      = 4 * time.Minute
)

// isSilenced reports whether a node's reminders pause. A file that nobody replaces would silence it for good.
func (f *file) isSilenced(n awa.Node) bool { return f.Position && n.InMaintenance(time.Now()) }

// nagiosSilence writes the interval of a host's or a service's reminders, if a maintenance changes it.
func (f *file) nagiosSilence(h host) {
	ended, wasSilenced := f.Replaces.silences[h.node.Name]
	if ended == 0 {
		ended = time.Now().Unix()
	}
	switch {
	case f.isSilenced(h.node):
		f.printf("%s%s 0\n", silenceMark, h.node.Name)
		f.directive("notification_interval", "0")
	case wasSilenced && time.Since(time.Unix(ended, 0)).Abs() < remindFor:
		f.printf("%s%s %d\n", silenceMark, h.node.Name, ended)
		f.directive("notification_interval", nagiosReminder)
	}
}

// icingaPostpone moves the next reminder about a host or a service behind its next check.
const icingaPostpone = `		if (%[1]s.problem) {
			for (n in get_objects(Notification)) {
				if (n.host_name == host.name && n.service_name == %[2]q) {
					n.next_notification = get_time() + 2 * %[1]s.check_interval
					n.no_more_notifications = false
				}
			}
		}
`

// icingaLastState writes the function that Icinga calls before each check. kind is "host" or "service", and service is
// the name of the latter.
func (f *file) icingaLastState(h host, kind, service string) {
	f.printf("\tvars.awa_last_state = {{\n")
	if f.isSilenced(h.node) {
		f.printf(icingaPostpone, kind, service)
	}
	f.printf("\t\tif (%[1]s.last_check_result) { macro(\"$%[1]s.state$,$%[1]s.state_type$\") }\n", kind)
	f.printf("\t}}\n")
}
