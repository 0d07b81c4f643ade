//go:build system

package monitoring

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"are-we-alive/agent/host/command"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// handlerConf is where the handlers of packaging/handlers read their settings.
const handlerConf = "/etc/are-we-alive/handler.conf"

// handlerFolder is the handlers' directory in the test's private /etc.
const handlerFolder = "/etc/awa-handlers"

// installHandlers copies the handlers unmodified, and writes their settings.
func installHandlers(t *testing.T, settings string) {
	t.Helper()
	rig.Must(t, "sh", "-c", "install -D -t "+handlerFolder+" ../../packaging/handlers/*")
	configure(t, settings)
}

// configure writes the settings of the handlers, which only root may read.
func configure(t *testing.T, settings string) {
	t.Helper()
	testaid.NoError(t, errors.Join(os.WriteFile(handlerConf, []byte(settings), 0o600), os.Chmod(handlerConf, 0o600)))
}

// handle runs a handler the way an agent does, as the given system user, and returns its output and exit code like
// outputOf. Programs in handlerFolder shadow the system's.
func handle(t *testing.T, user, name string, message any) string {
	t.Helper()
	text, err := json.Marshal(message)
	testaid.NoError(t, err)
	cmd := rig.AsUser(t, user, filepath.Join(handlerFolder, name))
	cmd.Env = []string{"PATH=" + handlerFolder + ":" + command.Path, "LANG=C.UTF-8", "HOME=/"}
	cmd.Stdin = bytes.NewReader(text)
	return rig.OutputOf(t, cmd)
}

// fakeProgram writes a script into handlerFolder.
func fakeProgram(t *testing.T, name, script string) {
	t.Helper()
	testaid.NoError(t, testaid.WriteProgram(handlerFolder+"/"+name, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
}

// mustHandle is like handle, but the run must succeed without output.
func mustHandle(t *testing.T, name string, message any) {
	t.Helper()
	rig.WantText(t, handle(t, "root", name, message), "^exit 0$")
}

// deaths returns offline events for n nodes: many0, many1 and so on.
func deaths(n int, why string) (all []object) {
	for i := range n {
		all = append(all, nodeEvent(fmt.Sprint("many", i), "offline", "critical", "offline", object{"why": why}))
	}
	return all
}

// object is a JSON object in a message. The tests build messages as awa-agent(8) describes them.
type object = map[string]any

// newMessage returns a message with the given events and, if there are any, open problems.
func newMessage(open []object, events ...object) object {
	m := object{"cluster": "7d0c1fe2a95b4c6d8e3f00112233aabb", "agent": "web1", "text": "something happened", "nodes": 3,
		"online": 2, "events": append([]object{}, events...)}
	if open != nil {
		m["open"] = open
	}
	return m
}

// nodeEvent returns a node event. An empty verdict is omitted.
func nodeEvent(node, event, severity, verdict string, more object) object {
	e := object{"at": time.Now().UTC().Add(-time.Hour).Truncate(time.Second), "event": event, "severity": severity,
		"node_id": 7, "node": node}
	if verdict != "" {
		e["verdict"] = verdict
	}
	maps.Copy(e, more)
	return e
}

// fromOutside is a cause that contains untrusted text from a certificate.
const fromOutside = "tls: issuer <!channel> <https://example.org/|log in> & [here](https://example.org/)\n" +
	"Bcc: all@example.org\n@all"

// handlerSite starts three agents with extra flags. They run an unmodified handler from
// packaging/handlers with the given settings.
func handlerSite(t *testing.T, name, settings string, flags ...string) rig.Site {
	t.Helper()
	installHandlers(t, settings)
	return rig.NewSite(t, "10.0.0", "web1 web2 cache1", append(flags, "--on-event", filepath.Join(handlerFolder, name))...)
}

// tryHandler runs awa-agent doctor --notify on cache1 of a handlerSite, and then kills the site's agents.
func tryHandler(s rig.Site, name string) {
	s["cache1"].SetConfig(fmt.Sprintf(`{"my_name": "cache1", "my_host": "10.0.0.3", "listen": "10.0.0.3", "data_dir": "data",
		"on_event": %q}`, filepath.Join(handlerFolder, name)))
	// The message has the node's status only once its restarted agent knows the leader.
	s["cache1"].AwaitOutput("awa-agent doctor --notify", name+` \(on_event\) accepted a test message:\s+check`)
	for _, a := range s { // their messages would overwrite the results that the test submits next
		a.Kill()
	}
}

// settingCases maps settings lines for KEY to the expected value. Text that a shell would treat as a command is
// part of the value, and never runs.
var settingCases = map[string]string{
	"KEY=ops@example.org":                 "ops@example.org",
	"KEY=http://x.example/?key=a&token=b": "http://x.example/?key=a&token=b",
	"KEY=a@example.org, b@example.org":    "a@example.org, b@example.org",
	"KEY=Ops <a@example.org>":             "Ops <a@example.org>",
	"KEY=ab$cd":                           "ab$cd",
	"KEY = x":                             "x",
	"  KEY\t=\tx  ":                       "x",
	`KEY="a b"`:                           "a b",
	`KEY='a "b" $c'`:                      `a "b" $c`,
	`KEY = "a # b"  # the "first"`:        "a # b",
	`KEY="Ops Team" <a@example.org>`:      `"Ops Team" <a@example.org>`,
	`KEY=a"b\c'd`:                         `a"b\c'd`,
	"KEY=x # a comment":                   "x",
	"KEY=x#y":                             "x#y",
	"KEY=#x":                              "#x",
	"#KEY=a\n# KEY=b\nKEY=x\nKEYS=c\nMY_KEY=d": "x",
	"KEY=a\nKEY=x":         "x",
	"export KEY=x":         "x",
	"KEY=x\r\nOTHER=y\r\n": "x",
	"\ufeffKEY=x\r\n":      "x",
	"KEY=$(touch /etc/was-run)`touch /etc/was-run`": "$(touch /etc/was-run)`touch /etc/was-run`",
	"KEY=x; touch /etc/was-run":                     "x; touch /etc/was-run",
	"touch /etc/was-run\nKEY=x":                     "x",
	"KEY=M\u00fcller":                               "M\u00fcller",
	"KEY=a=b==":                                     "a=b==",
	"KEY=":                                          "",
	"KEY=  # none":                                  "",
}

// TestHandlers_settings checks that a handler and the Checkmk local check parse settings the same way.
func TestHandlers_settings(t *testing.T) {
	if !rig.OwnHost(t, "jq") {
		return
	}
	installHandlers(t, "")
	fakeProgram(t, "sendmail", "cat")
	for lines, want := range settingCases {
		configure(t, "sendmail = /etc/awa-handlers/sendmail\n"+strings.ReplaceAll(lines, "KEY", "to"))
		unfolded := strings.ReplaceAll(handle(t, "root", "mail", newMessage(nil)), ",\n ", ", ")
		rig.WantText(t, unfolded, "^To: "+regexp.QuoteMeta(cmp.Or(want, "root"))+`\n\S`, "exit 0$")
		rig.Write(t, "/etc/default/are-we-alive-checkmk", strings.ReplaceAll(lines, "KEY", "AWA_SERVICE"))
		service := regexp.QuoteMeta(cmp.Or(want, "are-we-alive"))
		rig.WantText(t, runCheckmk(t, os.Getenv("PATH"), "-H"), `^3 "`+service+`" - AWA UNKNOWN`)
	}
	rig.Write(t, "/etc/default/are-we-alive-checkmk", "AWA_OPTIONS = \"-c `touch&/etc/was-run` -w 1\"  # two\n")
	path := os.Getenv(program.EnvBin) + ":" + os.Getenv("PATH")
	rig.WantText(t, runCheckmk(t, path, ""), `bad -c: touch\+/etc/was-run is not a range`)
	if _, err := os.Stat("/etc/was-run"); err == nil {
		t.Error("a line of the settings was run")
	}
}

// TestHandlers_private covers settings that the agent's user can't read, that everyone can read, and that another user
// can write. The fix that each message suggests must work.
func TestHandlers_private(t *testing.T) {
	if !rig.OwnHost(t, "jq", "curl") {
		return
	}
	installHandlers(t, "url=http://127.0.0.1:1/\nuser=awa\npassword=x\n")
	// fix expects the named handlers to print a complaint with a command, and runs that command.
	fix := func(complaint, rest string, names ...string) {
		t.Helper()
		pattern, out := "^"+complaint+".*as root, run  (.*)\n"+rest+"$", ""
		for _, name := range names {
			out = handle(t, "nobody", name, newMessage(nil))
			rig.WantText(t, out, pattern)
		}
		rig.Must(t, "sh", "-c", regexp.MustCompile(pattern).FindStringSubmatch(out)[1])
	}
	all := []string{"alertmanager", "icinga2", "mail", "nagios", "webhook"}
	rig.Must(t, "chmod", "750", "/etc/are-we-alive")
	fix("nobody can't read /etc/are-we-alive: ", "exit 1", all...)
	fix("nobody can't read "+handlerConf+": ", "exit 1", all...)
	const refused = `curl: \(7\) (?s:.*)exit 75`
	rig.WantText(t, handle(t, "nobody", "webhook", newMessage(nil)), "^"+refused)
	rig.Must(t, "chmod", "644", handlerConf)
	fix("every user can read the secret in ", refused, "webhook")
	for _, path := range []string{"/etc/are-we-alive", handlerConf} {
		for _, change := range []string{"chown games", "chmod o+w", "chgrp games " + path + " && chmod g+w,o+rX"} {
			rig.Must(t, "sh", "-c", change+" "+path)
			fix("another user could change "+path+": ", "exit 1", all...)
			rig.Must(t, "chmod", "o=", path)
		}
	}
	rig.WantText(t, handle(t, "nobody", "webhook", newMessage(nil)), "^"+refused)
}

// TestHandlers_nagios checks that Nagios reads host results from its command file.
func TestHandlers_nagios(t *testing.T) {
	if !rig.OwnHost(t, "nagios4", "jq") {
		return
	}
	startNagios(t, `
define host {
    use                    linux-server
    host_name              cache1
    address                10.0.0.3
    active_checks_enabled  0
    max_check_attempts     1
}
define service {
    use                    generic-service
    host_name              cache1
    service_description    none
    check_command          check_awa_cluster
    active_checks_enabled  0
}
`, "templates.cfg")
	s := handlerSite(t, "nagios", "command_file="+nagiosState+"/rw/nagios.cmd\n")
	want := func(state, output string) {
		t.Helper()
		awaitNagios(t, "cache1", "", state, regexp.QuoteMeta(output))
	}
	s["cache1"].Kill()
	want("1", "AWA CRITICAL - "+say.AgentDown.Plugin("cache1"))
	s["cache1"].Start()
	want("0", "AWA OK - cache1 is online: its agent ended without a clean stop")
	tryHandler(s, "nagios")
	want("0", "AWA OK - cache1 is online: test message")
	dead := nodeEvent("cache1", "offline", "critical", "offline", object{"why": "a|b\n$(c); `d` & \"'\\e"})
	mustHandle(t, "nagios", newMessage([]object{dead}, dead))
	want("1", "AWA CRITICAL - cache1 is offline: a/b _(c), d + /e")
	mustHandle(t, "nagios", newMessage([]object{}, nodeEvent("cache1", "unreachable", "warning", "unreachable", nil)))
	want("0", "AWA WARNING - cache1 is unreachable")
	mustHandle(t, "nagios", newMessage([]object{}, nodeEvent("cache1", "unreachable", "warning", "unreachable",
		object{"headline": "web1 can't see cache1", "detail": "a|b\n$(c)", "why": "other words"})))
	want("0", "AWA WARNING - web1 cannot see cache1: a/b _(c)")
	mustHandle(t, "nagios", newMessage([]object{dead}))
	want("1", "AWA CRITICAL - cache1 is offline: a/b _(c), d + /e")
	mustHandle(t, "nagios", newMessage([]object{}, nodeEvent("cache1", "renamed", "ok", "", nil)))
	want("0", "AWA OK - cache1 is on the list with another name")
}

// mailFolder is where the test's mail server stores mail, one file per message.
const mailFolder = "/etc/mail/new"

// eximConf configures a server that requires a login over TLS, as mail providers do. Like Debian's configuration, it
// rejects lines over 998 bytes and malformed headers.
const eximConf = `
exim_user = Debian-exim
exim_group = Debian-exim
local_interfaces = 127.0.0.1
daemon_smtp_ports = 587
spool_directory = /etc/mail/spool
log_file_path = /etc/mail/%slog
keep_environment =
tls_advertise_hosts = *
tls_certificate = /etc/mail/certificate
tls_privatekey = /etc/mail/key
acl_smtp_rcpt = recipient
acl_smtp_data = data
begin acl
recipient:
  deny !encrypted = *
  deny local_parts = gone
  accept authenticated = *
data:
  deny condition = ${if >{$max_received_linelength}{998}}
  deny !verify = header_syntax
  accept
begin routers
all:
  driver = accept
  transport = directory
begin transports
directory:
  driver = appendfile
  directory = /etc/mail/new
begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_condition = ${if and{{eq{$auth2}{awa}}{eq{$auth3}{secret}}}}
`

// startMail starts a mail server for example.com on a host with a private /etc. The returned function waits for a mail
// that contains all parts.
func startMail(t *testing.T, conf string) (await func(parts ...string)) {
	t.Helper()
	trustMailCertificate(t)
	rig.Must(t, "mkdir", mailFolder)
	rig.Must(t, "chown", "-R", "Debian-exim", "/etc/mail")
	rig.Write(t, "/etc/exim4/exim4.conf", conf)
	rig.StartServer(t, exec.Command("exim4", "-bdf"))
	return func(parts ...string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			files, err := filepath.Glob(mailFolder + "/*")
			all := ""
			for _, path := range files {
				mail, _ := os.ReadFile(path)
				if all += string(mail); utf8.Valid(mail) && !slices.ContainsFunc(parts, func(part string) bool {
					return !strings.Contains(string(mail), part)
				}) {
					return nil
				}
			}
			log, _ := os.ReadFile("/etc/mail/mainlog")
			return fmt.Errorf("no mail has all of %q (%v):\n%s\n%s", parts, err, all, log)
		})
	}
}

// trustMailCertificate writes a trusted certificate for example.com and its key to /etc/mail, and makes that name local.
func trustMailCertificate(t *testing.T) {
	t.Helper()
	tls := httptest.NewTLSServer(nil) // which has a certificate for example.com
	defer tls.Close()
	key, err := x509.MarshalPKCS8PrivateKey(tls.TLS.Certificates[0].PrivateKey)
	testaid.NoError(t, err)
	rig.Write(t, "/etc/mail/key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	rig.Write(t, "/etc/mail/certificate",
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: tls.Certificate().Raw})))
	rig.Must(t, "sh", "-c", "cat /etc/mail/certificate >>/etc/ssl/certs/ca-certificates.crt && "+
		"echo 127.0.0.1 example.com >>/etc/hosts")
}

// TestHandlers_mail delivers mail to a real server, both from the agent's notify setting and from the handler
// through msmtp.
func TestHandlers_mail(t *testing.T) {
	if !rig.OwnHost(t, "exim4", "msmtp", "jq") {
		return
	}
	mail := startMail(t, eximConf)
	rig.Write(t, "/etc/msmtprc",
		"account default\nhost example.com\nport 587\nfrom awa@example.org\ntls on\nauth on\nuser awa\n"+
			"password secret\n")
	s := handlerSite(t, "mail", "to=ops@example.org\nfrom=awa@example.org\nsendmail=/usr/bin/msmtp\n", "--notify-url",
		"smtp://awa:secret@example.com:587/?from=awa@example.org&to=gone@example.org,+ops@example.org")
	s["cache1"].Kill()
	cause := "\n" + say.AgentDown.Sentence() + ". Since "
	advice := "\n" + say.AgentDown.Advice("cache1") + "\n"
	mail("To: ops@example.org\n", "From: awa@example.org\n", "Subject: are-we-alive: "+say.Offline("cache1")+"\n",
		"\n\n"+say.Offline("cache1")+cause, advice, "\n2 of 3 online.\nSent by web1.\n",
		"  cache1 (10.0.0.3): offline, after ", "\n    "+say.AgentDown.Line("cache1")+"\n")
	mail("To: ops@example.org\n", "<awa@example.org>\n", "Subject: "+say.Offline("cache1")+"\n", cause, "\n2 of 3 online.\n")
	s["cache1"].Start()
	mail("Subject: are-we-alive: "+say.Back("cache1")+" after ", "\nAll 3 online.\n",
		"\n    its agent ended without a clean stop\n")
	mail("Subject: " + say.Back("cache1") + " after ")

	long := strings.TrimSpace(strings.Repeat("d\u00e9j\u00e0 vu ", 300)) + strings.Repeat("\U0001f525", 1000)
	dead := nodeEvent("db1", "offline", "critical", "offline", object{"why": fromOutside + long})
	last := nodeEvent("db2", "unreachable", "warning", "unreachable", nil)
	m := newMessage([]object{dead, last}, dead)
	m["text"] = "db1 offline: M\u00fcller\nBcc: all@example.org"
	mustHandle(t, "mail", m)
	mail("Subject: are-we-alive: db1 offline: M?ller?Bcc: all@example.org\nAuto-Submitted: ",
		"\n    tls: issuer <!channel> <https://example.org/|log in> & [here](https://example.org/) Bcc: all@example.org @all",
		"\n\nStill open:\n"+last["at"].(time.Time).Format(time.RFC3339)+"  db2: unreachable\n")
	m = newMessage([]object{last})
	m["text"] = "still db2 unreachable"
	mustHandle(t, "mail", m)
	mail("Subject: are-we-alive: still db2 unreachable\n", "\n\n2 of 3 nodes are online, as web1 sees it.\n",
		"\n\nStill open:\n")
}

// flappingCheck is the event of a local check that keeps changing its state.
func flappingCheck() object {
	return object{"at": "2026-01-02T03:04:05Z", "event": "raised", "severity": "warning", "node": "db2",
		"code": "CHECK:raid", "cause": "check_flapping", "check_state": "ok", "why": "other words",
		"headline": "The raid check on db2 keeps failing", "detail": "6 changes in 10 min, OK now"}
}

// TestHandlers_mail_words checks that the list of events adds what the body leaves out, and that a stranger's text adds
// neither a header nor a line.
func TestHandlers_mail_words(t *testing.T) {
	if !rig.OwnHost(t, "jq") {
		return
	}
	installHandlers(t, "sendmail="+handlerFolder+"/sendmail")
	fakeProgram(t, "sendmail", "cat")
	dead := func(name, detail string) object {
		return nodeEvent(name, "offline", "critical", "offline", object{"at": "2026-01-02T03:04:05Z",
			"headline": name + " is gone", "detail": detail, "advice": "Check " + name + "."})
	}
	first, second := dead("db1", "a detail"), dead("db3", "a\nb")
	m := newMessage([]object{first, second, flappingCheck()}, first, second)
	m["title"] = "db1 is gone\nBcc: all@example.org"
	m["body"] = "A\u001b detail.\nCheck db1.\n1 of 3 online."
	rig.WantText(t, handle(t, "root", "mail", m),
		"^To: root\nSubject: are-we-alive: db1 is gone.Bcc: all@example.org\nAuto-",
		regexp.QuoteMeta(`

db1 is gone Bcc: all@example.org
A  detail.
Check db1.
1 of 3 online.
Sent by web1.

2026-01-02T03:04:05Z  db1: offline
    db1 is gone: a detail
2026-01-02T03:04:05Z  db3: offline
    db3 is gone: a b
    Check db3.

Still open:
2026-01-02T03:04:05Z  db2: CHECK:raid raised
    The raid check on db2 keeps failing: 6 changes in 10 min, OK now
exit 0`))
}

// TestHandlers_webhook delivers a message to a chat server that is down at first.
func TestHandlers_webhook(t *testing.T) {
	if !rig.OwnHost(t, "curl", "jq") {
		return
	}
	var texts testaid.Log
	var calls atomic.Int64
	chat := &http.Server{Addr: "127.0.0.1:8065", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			http.Error(w, "not now", http.StatusBadGateway)
			return
		}
		var m struct{ Text string }
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || r.URL.Path != "/hooks/secret" || r.Method != http.MethodPost {
			t.Errorf("the handler sent %s %s (%v), want a POST of JSON to /hooks/secret", r.Method, r.URL, err)
		}
		fmt.Fprint(&texts, m.Text)
	})}
	go chat.ListenAndServe()
	defer chat.Close()
	s := handlerSite(t, "webhook", "url=http://127.0.0.1:8065/hooks/secret\n")
	s["cache1"].Kill()
	rig.AwaitText(t, texts.String, "^"+say.Offline("cache1")+"\n"+say.AgentDown.Sentence()+`\. Since [^\n]*\.
Address: [^\n]*\.
`+say.AgentDown.Advice("cache1")+`
On web1, silence it with awa-agent node maintain cache1 --until-online
2 of 3 online\.
Part of this may have been sent before\.$`)
}

func TestHandlers_redirect(t *testing.T) {
	if !rig.OwnHost(t, "curl", "jq") {
		return
	}
	moved := httptest.NewServer(http.RedirectHandler("/login", http.StatusMovedPermanently))
	defer moved.Close()
	installHandlers(t, "url="+moved.URL+"\n")
	for _, handler := range []string{"webhook", "alertmanager"} {
		rig.WantText(t, handle(t, "root", handler, newMessage(nil, deaths(1, "no answer")...)), "with 301", "!exit 0")
	}
}

// TestHandlers_webhook_forms uses fake servers that parse text as each service documents. Untrusted text must be
// displayed literally.
func TestHandlers_webhook_forms(t *testing.T) {
	if !rig.OwnHost(t, "curl", "jq") {
		return
	}
	text := ""
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct {
			Text, Type  string
			Attachments []struct {
				ContentType string
				Content     struct {
					Type, Version string
					Body          []struct {
						Type    string
						Inlines []struct{ Type, Text string }
					}
				}
			}
		}
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Errorf("the handler's request to %s: %v, want JSON", r.URL, err)
		}
		switch text = m.Text; r.URL.Path {
		case "/hooks.slack.com/services/x": // docs.slack.dev/messaging/formatting-message-text
			if strings.ContainsAny(text, "<>") {
				t.Error("Slack sees markup: ", text)
			}
			text = strings.NewReplacer("&lt;", "<", "&gt;", ">", "&amp;", "&").Replace(text)
		case "/x.logic.azure.com/workflows/x": // adaptivecards.io/explorer/TextRun.html, which knows no markup
			if len(m.Attachments) != 1 || m.Type != "message" || text != "" ||
				m.Attachments[0].ContentType != "application/vnd.microsoft.card.adaptive" ||
				m.Attachments[0].Content.Type != "AdaptiveCard" || m.Attachments[0].Content.Version == "" {
				t.Errorf("Teams gets %+v", m)
				return
			}
			for _, block := range m.Attachments[0].Content.Body {
				if block.Type != "RichTextBlock" || len(block.Inlines) != 1 || block.Inlines[0].Type != "TextRun" {
					t.Errorf("Teams gets the block %+v", block)
					return
				}
				text += block.Inlines[0].Text + "\n"
			}
		default: // Markdown, plus Slack-style links and mentions
			if markup := regexp.MustCompile(`<[!h]|\]\(|@\w`).FindString(text); markup != "" {
				t.Errorf("a chat sees the markup %q: %s", markup, text)
			}
			text = strings.ReplaceAll(text, "\u200b", "")
		}
	}))
	defer service.Close()
	installHandlers(t, "")
	dead := nodeEvent("db1", "offline", "critical", "offline", object{"why": fromOutside})
	m := newMessage([]object{dead, dead}, dead, nodeEvent("db2", "removed", "ok", "", nil))
	m["text"] = "1 offline: db1; 1 removed: db2"
	plain := strings.ReplaceAll(fromOutside, "\n", " ")
	titled := maps.Clone(m)
	titled["title"] = "db1 <!here> is offline"
	titled["body"] = plain + "\n2 of 3 online."
	for _, path := range []string{"/hooks.slack.com/services/x", "/x.logic.azure.com/workflows/x", "/hooks/x?a=b&c=d"} {
		configure(t, "url="+service.URL+path)
		shows := func(message object, want string) {
			t.Helper()
			mustHandle(t, "webhook", message)
			if strings.TrimSpace(text) != want {
				t.Errorf("%s shows\n%s\nwant\n%s", path, text, want)
			}
		}
		shows(titled, "db1 <!here> is offline\n"+plain+"\n2 of 3 online.")
		shows(m, "1 offline: db1; 1 removed: db2 (2 of 3 nodes are online)\n\u2022 db1: offline, "+plain+
			"\n\u2022 db2: removed")
	}
	titled["body"] = "Open https://example.org/@shop now."
	mustHandle(t, "webhook", titled)
	rig.WantText(t, text, "https://example.org/%40shop now")
	many := deaths(100, strings.Repeat("long ", 5000))
	rig.Must(t, "ln", "-s", handlerFolder+"/webhook", "/etc/notify")
	mustHandle(t, "../notify", newMessage(many, many...))
	rig.WantText(t, handle(t, "root", "common.sh", m), "is not a handler", "exit 1$")
}
