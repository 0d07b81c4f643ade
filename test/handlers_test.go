//go:build system

package test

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
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/command"
	"are-we-alive/test/program"
)

// handlerConf is where the handlers of packaging/handlers read their settings.
const handlerConf = "/etc/are-we-alive/handler.conf"

// handlerFolder is where the handlers are, on a host that has an /etc of its own.
const handlerFolder = "/etc/awa-handlers"

// installHandlers copies the handlers as they are, and writes their settings.
func installHandlers(t *testing.T, settings string) {
	t.Helper()
	all, err := filepath.Glob("../packaging/handlers/*")
	testaid.NoError(t, err)
	for _, path := range all {
		install(t, path, filepath.Join(handlerFolder, filepath.Base(path)), "root", 0o755)
	}
	must(t, "mkdir", "-p", filepath.Dir(handlerConf))
	configure(t, settings)
}

// configure writes the settings of the handlers, which only root may read.
func configure(t *testing.T, settings string) {
	t.Helper()
	testaid.NoError(t, errors.Join(os.WriteFile(handlerConf, []byte(settings), 0o600), os.Chmod(handlerConf, 0o600)))
}

// handle runs a handler as an agent does, as a user of the machine, and returns what it writes and its exit code.
func handle(t *testing.T, user, name string, message any) (string, int) {
	t.Helper()
	text, err := json.Marshal(message)
	testaid.NoError(t, err)
	cmd := exec.Command(filepath.Join(handlerFolder, name))
	asUser(t, cmd, user)
	cmd.Env = []string{"PATH=" + command.Path, "LANG=C.UTF-8", "HOME=/"}
	cmd.Stdin = bytes.NewReader(text)
	out, err := cmd.CombinedOutput()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// handled is handle for a run that must succeed and say nothing.
func handled(t *testing.T, name string, message any) {
	t.Helper()
	if out, code := handle(t, "root", name, message); code != 0 || out != "" {
		t.Fatalf("%s: exit code %d: %s", name, code, out)
	}
}

// object is a part of a message, which the tests write as awa-agent(8) describes it.
type object = map[string]any

// told is a message of some events, and of what is open when there is any.
func told(open []object, events ...object) object {
	m := object{"cluster": "7d0c1fe2a95b4c6d8e3f00112233aabb", "agent": "web1", "text": "something happened", "nodes": 3,
		"online": 2, "events": append([]object{}, events...)}
	if open != nil {
		m["open"] = open
	}
	return m
}

// nodeEvent is an event of a node; a verdict of "" is none.
func nodeEvent(node, event, severity, verdict string, more object) object {
	e := object{"at": time.Now().UTC().Add(-time.Hour).Truncate(time.Second), "event": event, "severity": severity,
		"node_id": 7, "node": node}
	if verdict != "" {
		e["verdict"] = verdict
	}
	maps.Copy(e, more)
	return e
}

// fromOutside is a cause that a stranger wrote into a certificate.
const fromOutside = "tls: issuer <!channel> <https://example.org/|log in> & [here](https://example.org/)\n" +
	"Bcc: all@example.org\n@all"

// handlerSite starts a cluster of three whose agents run a handler of packaging/handlers, as
// it is, with settings, and have further flags. This host has an /etc of its own by then.
func handlerSite(t *testing.T, name, settings string, flags ...string) *site {
	t.Helper()
	installHandlers(t, settings)
	s := newSiteWith(t, append(flags, "--on-event", filepath.Join(handlerFolder, name)),
		siteNode{name: "web1", host: "10.0.0.1", label: "role=web"},
		siteNode{name: "web2", host: "10.0.0.2", label: "role=web"}, siteNode{name: "cache1", host: "10.0.0.3", label: "role=db"})
	for _, host := range handlerHosts { // each has seen all others
		s.awaitOK(t, host, len(handlerHosts))
	}
	return s
}

// tryHandler runs awa-agent doctor --notify on a server of a handlerSite.
func tryHandler(t *testing.T, s *site, node, host, name string) {
	t.Helper()
	dir := t.TempDir()
	config, err := json.Marshal(object{"my_name": node, "my_host": host, "listen": host, "key_file": s.keyFile,
		"data_dir": s.agents[node].Data(), "on_event": filepath.Join(handlerFolder, name)})
	testaid.NoError(t, err)
	write(t, filepath.Join(dir, "cluster_info.json"), string(config))
	r := program.RunIn(t, dir, []string{"LC_ALL=C"}, "awa-agent", "doctor", "--notify")
	if !strings.Contains(strings.Join(strings.Fields(r.Out), " "), name+" (on_event) has taken a test message: see") {
		t.Errorf("%+v", r)
	}
}

var handlerHosts = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

// startServer starts a program of the machine, and kills it when the test ends, unless stop has done that.
func startServer(t *testing.T, name string, args ...string) (stop func()) {
	t.Helper()
	var log testaid.Log
	cmd := exec.Command(name, args...)
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	testaid.NoError(t, cmd.Start())
	stop = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait() // it was killed
	})
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("%s", &log)
		}
	})
	return stop
}

// settingCases are lines of settings for a key KEY, and the value that is meant. All that follows the value in a
// shell's eyes is a part of it, and nothing of it is run.
var settingCases = map[string]string{
	"KEY=ops@example.org":                      "ops@example.org",
	"KEY=http://x.example/?key=a&token=b":      "http://x.example/?key=a&token=b",
	"KEY=a@example.org, b@example.org":         "a@example.org, b@example.org",
	"KEY=Ops <a@example.org>":                  "Ops <a@example.org>",
	"KEY=ab$cd":                                "ab$cd",
	"KEY = x":                                  "x",
	"  KEY\t=\tx  ":                            "x",
	`KEY="a b"`:                                "a b",
	`KEY='a "b" $c'`:                           `a "b" $c`,
	`KEY = "a # b"  # the "first"`:             "a # b",
	`KEY="Ops Team" <a@example.org>`:           `"Ops Team" <a@example.org>`,
	`KEY=a"b\c'd`:                              `a"b\c'd`,
	"KEY=x # a comment":                        "x",
	"KEY=x#y":                                  "x#y",
	"KEY=#x":                                   "#x",
	"#KEY=a\n# KEY=b\nKEY=x\nKEYS=c\nMY_KEY=d": "x",
	"KEY=a\nKEY=x":                             "x",
	"export KEY=x":                             "x",
	"KEY=x\r\nOTHER=y\r\n":                     "x",
	"\ufeffKEY=x\r\n":                          "x",
	"KEY=$(touch /etc/was-run)`touch /etc/was-run`": "$(touch /etc/was-run)`touch /etc/was-run`",
	"KEY=x; touch /etc/was-run":                     "x; touch /etc/was-run",
	"touch /etc/was-run\nKEY=x":                     "x",
	"KEY=M\u00fcller":                               "M\u00fcller",
	"KEY=a=b==":                                     "a=b==",
	"KEY=":                                          "",
	"KEY=  # none":                                  "",
}

// TestHandlers_settings has a handler and the local check for Checkmk read the same lines.
func TestHandlers_settings(t *testing.T) {
	t.Parallel()
	if !ownHost(t, nil, "jq") {
		return
	}
	ownFolder(t, "/etc")
	installHandlers(t, "")
	write(t, "/etc/awa-handlers/sendmail", "#!/bin/sh\ncat\n")
	must(t, "chmod", "755", "/etc/awa-handlers/sendmail")
	to := regexp.MustCompile(`(?s)^To: (.*?)\n\S`)
	service := regexp.MustCompile(`(?s)^3 "(.*)" - AWA UNKNOWN`)
	for lines, want := range settingCases {
		configure(t, "sendmail = /etc/awa-handlers/sendmail\n"+strings.ReplaceAll(lines, "KEY", "to"))
		out, code := handle(t, "root", "mail", told(nil))
		got := to.FindStringSubmatch(out)
		if code != 0 || got == nil || strings.ReplaceAll(got[1], ",\n ", ", ") != cmp.Or(want, "root") {
			t.Errorf("%q gives %q and %d, want %q", lines, out, code, want)
		}
		write(t, "/etc/default/are-we-alive-checkmk", strings.ReplaceAll(lines, "KEY", "AWA_SERVICE"))
		line := runCheckmk(t, os.Getenv("PATH"), "-H")
		if got := service.FindStringSubmatch(line); got == nil || got[1] != cmp.Or(want, "are-we-alive") {
			t.Errorf("%q gives the service %q, want %q", lines, line, want)
		}
	}
	write(t, "/etc/default/are-we-alive-checkmk", "AWA_OPTIONS = \"-c `touch&/etc/was-run` -w 1\"  # two\n")
	path := os.Getenv(program.EnvBin) + ":" + os.Getenv("PATH")
	if line := runCheckmk(t, path, ""); !strings.Contains(line, "bad -c: touch+/etc/was-run is not a range") {
		t.Errorf("the options of the settings are not used: %s", line)
	}
	if _, err := os.Stat("/etc/was-run"); err == nil {
		t.Error("a line of the settings was run")
	}
}

// advised returns the command that a message has for root.
func advised(t *testing.T, message string) string {
	t.Helper()
	_, command, ok := strings.Cut(strings.TrimSpace(message), "as root, run  ")
	if !ok || strings.Contains(command, "\n") {
		t.Fatalf("there is no advice: %s", message)
	}
	return command
}

// TestHandlers_private has settings that the agent's user can't read, some that everybody can, and some that another user
// could write. What the messages advise helps.
func TestHandlers_private(t *testing.T) {
	t.Parallel()
	if !ownHost(t, nil, "jq", "curl") {
		return
	}
	ownFolder(t, "/etc")
	installHandlers(t, "url=http://127.0.0.1:1/\nuser=awa\npassword=x\n")
	must(t, "chmod", "750", "/etc/are-we-alive")
	must(t, "chown", "-R", "root:root", "/etc/are-we-alive")
	for _, path := range []string{"/etc/are-we-alive", handlerConf} {
		for _, name := range []string{"alertmanager", "icinga2", "mail", "nagios", "webhook"} {
			out, code := handle(t, "nobody", name, told(nil))
			if code != 1 || !strings.HasPrefix(out, "nobody can't read "+path+": ") {
				t.Errorf("%s: exit code %d: %s", name, code, out)
			}
		}
		out, _ := handle(t, "nobody", "webhook", told(nil))
		must(t, "sh", "-c", advised(t, out))
	}
	const refused = "curl: (7) "
	if out, code := handle(t, "nobody", "webhook", told(nil)); code != 75 || !strings.HasPrefix(out, refused) {
		t.Errorf("exit code %d: %s", code, out)
	}
	must(t, "chmod", "644", handlerConf)
	out, code := handle(t, "nobody", "webhook", told(nil))
	warning, rest, _ := strings.Cut(out, "\n")
	if code != 75 || !strings.HasPrefix(warning, "every user can read the secret in ") || !strings.HasPrefix(rest, refused) {
		t.Errorf("exit code %d: %s", code, out)
	}
	must(t, "sh", "-c", advised(t, warning))
	for _, path := range []string{"/etc/are-we-alive", handlerConf} {
		for _, change := range []string{"chown games", "chmod o+w", "chgrp games " + path + " && chmod g+w,o+rX"} {
			must(t, "sh", "-c", change+" "+path)
			for _, name := range []string{"alertmanager", "icinga2", "mail", "nagios", "webhook"} {
				out, code := handle(t, "nobody", name, told(nil))
				if code != 1 || !strings.HasPrefix(out, "another user could change "+path+": ") {
					t.Errorf("%s after %s %s: exit code %d: %s", name, change, path, code, out)
				}
			}
			out, _ := handle(t, "nobody", "webhook", told(nil))
			must(t, "sh", "-c", advised(t, out))
			must(t, "chmod", "o=", path)
		}
	}
	if out, code := handle(t, "nobody", "webhook", told(nil)); code != 75 || !strings.HasPrefix(out, refused) {
		t.Errorf("exit code %d: %s", code, out)
	}
}

// TestHandlers_nagios has Nagios read the results of a host from its command file.
func TestHandlers_nagios(t *testing.T) {
	t.Parallel()
	if !ownHost(t, handlerHosts, "nagios4", "jq") {
		return
	}
	s := newSite(t, siteNode{name: "web1", host: "10.0.0.1", label: "role=web"})
	n := newNagiosWith(t, s, `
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
	s.agents["web1"].Kill()
	s = handlerSite(t, "nagios", "command_file="+nagiosState+"/rw/nagios.cmd\n")
	want := func(state, output string) {
		t.Helper()
		testaid.Await(t, 30*time.Second, func() error {
			found, err := n.status()
			if host := found["cache1/"]; err == nil && (host["current_state"] != state || host["plugin_output"] != output) {
				err = fmt.Errorf("cache1 is %q", host)
			}
			return err
		})
	}
	s.agents["cache1"].Kill()
	want("1", "AWA CRITICAL - cache1 is offline: the host answers, its agent is not running (connection refused), 1 other "+
		"does not see it either")
	s.agents["cache1"].Start()
	want("0", "AWA OK - cache1 is online: its agent was restarted")
	tryHandler(t, s, "cache1", "10.0.0.3", "nagios")
	want("0", "AWA OK - cache1 is online: test message")
	dead := nodeEvent("cache1", "offline", "critical", "offline", object{"why": "a|b\n$(c); `d` & \"'\\e"})
	handled(t, "nagios", told([]object{dead}, dead))
	want("1", "AWA CRITICAL - cache1 is offline: a/b _(c), d + /e")
	handled(t, "nagios", told([]object{}, nodeEvent("cache1", "unreachable", "warning", "unreachable", nil)))
	want("0", "AWA WARNING - cache1 is unreachable")
	handled(t, "nagios", told([]object{dead}))
	want("1", "AWA CRITICAL - cache1 is offline: a/b _(c), d + /e")
	handled(t, "nagios", told([]object{}, nodeEvent("cache1", "renamed", "ok", "", nil)))
	want("0", "AWA OK - cache1 is on the list with another name")
}

// mailFolder is where the mail server of a test keeps what it has taken, a file each.
const mailFolder = "/etc/mail/new"

// eximConf is a server that takes mails of who logs in, over TLS, as providers want it. Like Debian's own configuration it
// refuses lines of more than 998 bytes and heads that break the rules.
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

// startMail starts a mail server on a host that has an /etc of its own, as example.com. It returns what waits until there
// is a mail with all parts.
func startMail(t *testing.T) (await func(parts ...string)) {
	t.Helper()
	tls := httptest.NewTLSServer(nil) // which has a certificate for example.com
	defer tls.Close()
	key, err := x509.MarshalPKCS8PrivateKey(tls.TLS.Certificates[0].PrivateKey)
	testaid.NoError(t, err)
	write(t, "/etc/mail/key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	write(t, "/etc/mail/certificate", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: tls.Certificate().Raw})))
	must(t, "sh", "-c", "cat /etc/mail/certificate >>/etc/ssl/certs/ca-certificates.crt && "+
		"echo 127.0.0.1 example.com >>/etc/hosts")
	must(t, "mkdir", mailFolder)
	must(t, "chown", "-R", "Debian-exim", "/etc/mail")
	write(t, "/etc/exim4/exim4.conf", eximConf)
	startServer(t, "exim4", "-bdf")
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

// TestHandlers_mail has a mail server take what an agent sends by notify, and what msmtp sends for the handler.
func TestHandlers_mail(t *testing.T) {
	t.Parallel()
	if !ownHost(t, handlerHosts, "exim4", "msmtp", "jq") {
		return
	}
	ownFolder(t, "/etc")
	mail := startMail(t)
	write(t, "/etc/msmtprc", "account default\nhost example.com\nport 587\nfrom awa@example.org\ntls on\nauth on\nuser awa\n"+
		"password secret\n")
	s := handlerSite(t, "mail", "to=ops@example.org\nfrom=awa@example.org\nsendmail=/usr/bin/msmtp\n", "--notify-url",
		"smtp://awa:secret@example.com:587/?from=awa@example.org&to=gone@example.org,+ops@example.org")
	s.agents["cache1"].Kill()
	mail("To: ops@example.org\n", "From: awa@example.org\n", "Subject: are-we-alive: cache1 offline: the host answers",
		"\n\n2 of 3 nodes are online, as web1 sees it.\n", "  cache1 (10.0.0.3): offline, after ",
		"\n    the host answers, its agent is not running (connection refused), 1 other does not see it either\n")
	mail("To: ops@example.org\n", "<awa@example.org>\n", "Subject: cache1 is offline\n",
		"\n\nThe host answers, its agent is not running (connection refused), 1 other does not see it either.\n",
		"\n2 of 3 nodes are online.\n")
	s.agents["cache1"].Start()
	mail("Subject: are-we-alive: cache1 restarted: its agent was restarted\n", "3 of 3 nodes are online")
	mail("Subject: cache1 is back after ")

	long := strings.TrimSpace(strings.Repeat("d\u00e9j\u00e0 vu ", 300)) + strings.Repeat("\U0001f525", 1000)
	dead := nodeEvent("db1", "offline", "critical", "offline", object{"why": fromOutside + long})
	last := nodeEvent("db2", "unreachable", "warning", "unreachable", nil)
	m := told([]object{dead, last}, dead)
	m["text"] = "db1 offline: M\u00fcller\nBcc: all@example.org"
	handled(t, "mail", m)
	mail("Subject: are-we-alive: db1 offline: M?ller?Bcc: all@example.org\nAuto-Submitted: ",
		"\n    tls: issuer <!channel> <https://example.org/|log in> & [here](https://example.org/) Bcc: all@example.org @all",
		"\n\nStill open:\n"+last["at"].(time.Time).Format(time.RFC3339)+"  db2: unreachable\n")
	m = told([]object{last})
	m["text"] = "still db2 unreachable"
	handled(t, "mail", m)
	mail("Subject: are-we-alive: still db2 unreachable\n", "\n\nStill open:\n")
}

// TestHandlers_webhook has a chat's server take a message, which is away at first.
func TestHandlers_webhook(t *testing.T) {
	t.Parallel()
	if !ownHost(t, handlerHosts, "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
	var mu sync.Mutex
	var texts []string
	fails := 1
	chat := &http.Server{Addr: "127.0.0.1:8065", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if fails--; fails >= 0 {
			http.Error(w, "not now", http.StatusBadGateway)
			return
		}
		var m struct{ Text string }
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || r.URL.Path != "/hooks/secret" || r.Method != http.MethodPost {
			t.Errorf("%s %s: %v", r.Method, r.URL, err)
		}
		texts = append(texts, m.Text)
	})}
	go chat.ListenAndServe()
	defer chat.Close()
	s := handlerSite(t, "webhook", "url=http://127.0.0.1:8065/hooks/secret\n")
	s.agents["cache1"].Kill()
	want := "cache1 offline: the host answers, its agent is not running (connection refused), 1 other does not see it either " +
		"(2 of 3 nodes are online)\nA part of this may have been sent before."
	testaid.Await(t, 30*time.Second, func() error {
		mu.Lock()
		defer mu.Unlock()
		if len(texts) != 1 || texts[0] != want {
			return fmt.Errorf("the chat has %q", texts)
		}
		return nil
	})
}

// TestHandlers_webhook_forms has servers that read a text as the services' documentation says, and want to see what
// came from outside as it is.
func TestHandlers_webhook_forms(t *testing.T) {
	t.Parallel()
	if !ownHost(t, nil, "curl", "jq") {
		return
	}
	ownFolder(t, "/etc")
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
			t.Error(r.URL, err)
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
		default: // Markdown, and the links and calls of Slack's form
			if markup := regexp.MustCompile(`<[!h]|\]\(|@\w`).FindString(text); markup != "" {
				t.Errorf("a chat sees the markup %q: %s", markup, text)
			}
			text = strings.ReplaceAll(text, "\u200b", "")
		}
	}))
	defer service.Close()
	installHandlers(t, "")
	dead := nodeEvent("db1", "offline", "critical", "offline", object{"why": fromOutside})
	m := told([]object{dead, dead}, dead, nodeEvent("db2", "removed", "ok", "", nil))
	m["text"] = "1 offline: db1; 1 removed: db2"
	plain := strings.ReplaceAll(fromOutside, "\n", " ")
	for _, path := range []string{"/hooks.slack.com/services/x", "/x.logic.azure.com/workflows/x", "/hooks/x?a=b&c=d"} {
		configure(t, "url="+service.URL+path)
		handled(t, "webhook", m)
		want := "1 offline: db1; 1 removed: db2 (2 of 3 nodes are online)\n\u2022 db1: offline, " + plain + "\n\u2022 db2: removed"
		if strings.TrimSpace(text) != want {
			t.Errorf("%s shows\n%s\nwant\n%s", path, text, want)
		}
	}
	var many []object
	for i := range 100 {
		many = append(many, nodeEvent(fmt.Sprint("db", i), "offline", "critical", "offline",
			object{"why": strings.Repeat("long ", 5000)}))
	}
	must(t, "ln", "-s", handlerFolder+"/webhook", "/etc/notify")
	handled(t, "../notify", told(many, many...))
	if out, code := handle(t, "root", "common.sh", m); code != 1 || !strings.Contains(out, "is not a handler") {
		t.Errorf("what the handlers share is run: %d, %s", code, out)
	}
}
