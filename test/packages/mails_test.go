//go:build system

package packages

import (
	"fmt"
	"mime"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// TestRelease_mails sets up all monitoring systems on one host, in two orders, and lives through a bad night with the
// default intervals and notification rules. It takes a quarter of an hour.
func TestRelease_mails(t *testing.T) {
	testaid.ReleaseOnly(t)
	t.Parallel()
	for _, order := range []string{"icinga2 nagios nrpe telegraf", "telegraf nrpe nagios icinga2"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			m := newMonitor(t)
			for system := range strings.FieldsSeq(order) {
				m.setUp(system)
			}
			m.awaitOutput("/usr/lib/nagios/plugins/check_nrpe -H 127.0.0.1 -c check_awa", "AWA OK - 9 nodes")
			m.awaitOutput("runuser -u telegraf -- check_awa -o influx", "state=0i")
			wantText(t, "doctor", m.must("awa-agent", "doctor"), "nagios", "telegraf")
			m.badNight()
		})
	}
}

func (m *monitor) badNight() {
	m.admin("node maintain app1 --for 1h")
	m.sh("systemctl stop app1; touch /srv/web3.fails")
	m.powerOff("app1")
	m.powerOff("db1")
	m.powerOff("nas")
	m.awaitMails(fromBoth("PROBLEM db1 DOWN", "PROBLEM nas DOWN", "PROBLEM web3/awa-node CRITICAL"))

	// The alarm about ups takes two checks, in which the silence has had its effect on the others.
	m.admin("node maintain db1 --until-online")
	m.admin("node maintain nas web3 --for 1h")
	m.powerOff("pdu")
	m.awaitOutput("cat /var/log/nagios4/nagios.log", "HOST ALERT: pdu;DOWN;SOFT")
	m.admin("node maintain pdu --for 1h") // just before its alarm
	m.powerOff("ups")
	m.awaitMails(fromBoth("PROBLEM ups DOWN"))

	m.powerOn("app1")
	m.powerOn("db1")
	m.admin("node maintain nas web3 --off")
	m.awaitMails(fromBoth("RECOVERY db1 UP", "PROBLEM nas DOWN", "PROBLEM web3/awa-node CRITICAL"))

	m.admin("node maintain app1 --off")
	m.sh("rm /srv/web3.fails")
	m.powerOff("web1") // the first agent that all checks ask
	m.awaitMails(fromBoth("PROBLEM web1 DOWN", "RECOVERY web3/awa-node OK"))

	m.powerOn("web1")
	m.powerOn("nas")
	m.powerOn("ups")
	m.awaitMails(fromBoth("RECOVERY web1 UP", "RECOVERY nas UP", "RECOVERY ups UP"))
}

func fromBoth(mails ...string) (all []string) {
	for _, mail := range mails {
		all = append(all, "Icinga "+mail, "Nagios "+mail)
	}
	return all
}

// slowestMail is more than the first check of a new service and all its attempts take.
const slowestMail = 6 * time.Minute

// awaitMails waits for more mails, and wants exactly these.
func (m *monitor) awaitMails(more []string) {
	m.t.Helper()
	m.expected = slices.Sorted(slices.Values(slices.Concat(m.expected, more)))
	testaid.Await(m.t, slowestMail, func() error {
		got := m.mails()
		if slices.Equal(got, m.expected) {
			return nil
		}
		err := fmt.Errorf("the mails are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(m.expected, "\n"))
		if len(got) >= len(m.expected) {
			m.t.Fatal(err)
		}
		return err
	})
}

// subjects has the subjects of the default mails, with their short forms.
var subjects = map[*regexp.Regexp]string{
	regexp.MustCompile(`.*\[(\w+)\] Host (\S+) is (\w+)!.*`):           "Icinga $1 $2 $3",
	regexp.MustCompile(`.*\[(\w+)\] (\S+) on (\S+) is (\w+)!.*`):       "Icinga $1 $3/$2 $4",
	regexp.MustCompile(`.*\*\* (\w+) \w+ Alert: (.+) is (\w+) \*\*.*`): "Nagios $1 $2 $3",
}

// mails returns the sorted mails in their short forms, without those about Nagios's own sample host.
func (m *monitor) mails() (all []string) {
	text, err := os.ReadFile(m.path("/srv/mails"))
	testaid.NoError(m.t, err)
	for line := range strings.Lines(string(text)) {
		mail := shortSubject(m.t, line)
		if !strings.Contains(mail, " localhost") {
			all = append(all, mail)
		}
	}
	slices.Sort(all)
	return all
}

// shortSubject returns the short form of the subject in a command line of mail(1).
func shortSubject(t *testing.T, line string) string {
	t.Helper()
	mail, err := new(mime.WordDecoder).DecodeHeader(strings.TrimSpace(line))
	testaid.NoError(t, err)
	for subject, short := range subjects {
		mail = subject.ReplaceAllString(mail, short)
	}
	return mail
}

// awaitOutput repeats a shell line until it prints a text.
func (m *machine) awaitOutput(line, want string) {
	m.t.Helper()
	testaid.Await(m.t, 2*bootMost, func() error {
		if r := m.run("sh", "-c", line); !strings.Contains(r.out, want) {
			return fmt.Errorf("%s prints %s, want %q", line, r.all(), want)
		}
		return nil
	})
}
