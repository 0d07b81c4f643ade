//go:build system

package monitoring

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// icingaMany is the number of hosts that die at once. One run must report them all to Icinga within 30 s.
const icingaMany = 1000

// TestHandlers_icinga submits results to Icinga 2 for hosts without active checks, as a user with no other
// permission. It uses the settings that the handler's header describes.
func TestHandlers_icinga(t *testing.T) {
	if !rig.OwnHost(t, "icinga2", "curl", "jq") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1") // for a check key
	s["web1"].Kill()
	i := startIcinga(t, s, fmt.Sprintf(`
object ApiUser "awa" {
  password = "a\"b\\c$d&e"
  permissions = [ "actions/process-check-result" ]
}
object ApiUser "reader" {
  password = "x"
  permissions = [ "objects/query/*" ]
}
template Host "told" {
  check_command = "passive"
  enable_active_checks = false
  max_check_attempts = 1
}
object Host "cache1" { import "told" }
for (n in range(%d)) {
  object Host "many" + n { import "told" }
}
`, icingaMany))

	const settings = "url=https://localhost:5665\nuser=awa\npassword=a\"b\\c$d&e\n"
	s = handlerSite(t, "icinga2", settings+"tls_name="+icingaName+"\n")
	head, err := os.ReadFile("../../packaging/handlers/icinga2")
	copies := regexp.MustCompile(`(?m)^#   (install .*)$`).FindSubmatch(head)
	if err != nil || copies == nil {
		t.Fatal("the head does not say how to copy the CA: ", err)
	}
	rig.Must(t, "sh", "-c", string(copies[1]))
	s["cache1"].Kill()
	i.awaitPassive("cache1", 1, "AWA CRITICAL - "+say.AgentDown.Plugin("cache1"))
	s["cache1"].Start()
	i.awaitPassive("cache1", 0, `AWA OK - cache1 is online: its agent ended without a clean stop`)
	tryHandler(s, "icinga2")
	i.awaitPassive("cache1", 0, `AWA OK - cache1 is online: test message`)

	dead := nodeEvent("cache1", "offline", "critical", "offline", object{"why": "no answer"})
	for _, c := range []struct {
		message object
		state   int
		output  string
	}{
		{newMessage(nil, dead), 1, "AWA CRITICAL - cache1 is offline: no answer"},
		{newMessage(nil, nodeEvent("cache1", "unreachable", "warning", "unreachable", object{"why": "web2 sees it"})), 0,
			`AWA WARNING - cache1 is unreachable: web2 sees it`},
		{newMessage([]object{dead}), 1, "AWA CRITICAL - cache1 is offline: no answer"}, // again
		{newMessage([]object{}, nodeEvent("cache1", "removed", "ok", "", nil)), 0, `AWA OK - cache1 is not on the list any more`},
		{newMessage([]object{dead}, dead), 1, "AWA CRITICAL - cache1 is offline: no answer"},
		{newMessage([]object{}, nodeEvent("cache1", "maintenance", "ok", "", nil)), 0, `AWA OK - cache1 is under maintenance`},
	} {
		mustHandle(t, "icinga2", c.message)
		i.awaitPassive("cache1", c.state, c.output)
	}

	all := deaths(icingaMany, "no answer")
	began := time.Now()
	mustHandle(t, "icinga2", newMessage(all, all...))
	took := time.Since(began)
	t.Logf("%d results took %s", icingaMany, took)
	if took > testaid.Stretch(notify.ScriptTimeout/2) {
		t.Errorf("%d results took %s", icingaMany, took)
	}
	i.awaitPassive(fmt.Sprint("many", icingaMany-1), 1, `AWA CRITICAL - .*`)

	unknown := nodeEvent("nobody1", "offline", "critical", "offline", nil)
	rig.WantText(t, handle(t, "root", "icinga2", newMessage(nil, unknown)), "^Icinga has no such host: nobody1\nexit 0")
	for _, wrong := range []string{"user=reader\npassword=x\n", "url=https://localhost:5665/v1\n"} {
		configure(t, settings+"tls_name="+icingaName+"\n"+wrong)
		rig.WantText(t, handle(t, "root", "icinga2", newMessage(nil, dead)), "permission actions/", "!exit 0")
	}
	configure(t, settings+"tls_name="+icingaName+"\nurl=https://localhost:5665/\n")
	mustHandle(t, "icinga2", newMessage(nil, dead))
	i.awaitPassive("cache1", 1, `AWA CRITICAL - .*`)
	configure(t, settings)
	rig.WantText(t, handle(t, "root", "icinga2", newMessage(nil, dead)), "set tls_name in ", "!exit 0")
	configure(t, settings+"tls_name="+icingaName+"\nca=/etc/ssl/certs/nothing.pem\n")
	rig.WantText(t, handle(t, "root", "icinga2", newMessage(nil, dead)), "root can't read /etc/ssl/certs/nothing.pem: ",
		"!exit 0")
}

// awaitPassive waits for a passive check result for a host.
func (i *icinga) awaitPassive(host string, state int, output string) {
	i.t.Helper()
	testaid.Await(i.t, 30*time.Second, func() error {
		found, err := i.record("hosts", host)
		if err == nil && (found.State != state || !regexp.MustCompile("^"+output+"$").MatchString(found.Last.Output)) {
			err = fmt.Errorf("%s has the state %d: %s", host, found.State, found.Last.Output)
		}
		return err
	})
}

// TestHandlers_icinga_answers uses a fake server that follows Icinga's documentation: 2.17 rejects filters from users
// without that permission, and a reloading server returns 503.
func TestHandlers_icinga_answers(t *testing.T) {
	if !rig.OwnHost(t, "curl", "jq") {
		return
	}
	status := http.StatusOK
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body object
		user, password, _ := r.BasicAuth()
		switch err := json.NewDecoder(r.Body).Decode(&body); {
		case err != nil || r.Method != http.MethodPost || r.URL.Path != "/v1/actions/process-check-result":
			t.Errorf("the handler sent %s %s (%v), want a POST of JSON to process-check-result", r.Method, r.URL, err)
		case user != "awa" || password != "x:y z":
			w.WriteHeader(http.StatusUnauthorized)
		case body["filter"] != nil:
			w.WriteHeader(http.StatusForbidden)
		case body["host"] != "db1":
			w.WriteHeader(http.StatusNotFound)
		default:
			w.WriteHeader(status)
		}
	}))
	defer server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	installHandlers(t, "")
	rig.Write(t, "/etc/are-we-alive/icinga-ca.crt", string(certificate))
	for name, c := range map[string]struct {
		user   string // the user's lines in the settings
		status int
		out    string
	}{
		"well":                     {"user=awa\npassword = 'x:y z'", 200, "exit 0"},
		"both in one line":         {"user=awa password=x:y z", 200, "exit 0"},
		"reloading":                {"user=awa\npassword=x:y z", 503, "Icinga answers with 503, so it may be reloading\nexit 75"},
		"another password":         {"user=awa\npassword=x", 200, "Icinga refuses the user awa: .*\nexit 1"},
		"a user who may not do it": {"user=awa\npassword=x:y z", 403, "the ApiUser awa has no permission actions/.*\nexit 1"},
		"no user":                  {"password=x", 200, "user is not set in /etc/are-we-alive/handler.conf\nexit 1"},
	} {
		status = c.status
		configure(t, "url="+server.URL+"\ntls_name=example.com\n"+c.user+"\n")
		out := handle(t, "root", "icinga2", newMessage(nil, nodeEvent("db1", "offline", "critical", "offline", nil)))
		if !matches(c.out, out) {
			t.Errorf("%s: the handler printed %q, want %q", name, out, c.out)
		}
	}
}

// TestHandlers_icinga_silent checks that the handler tries an unresponsive Icinga only once. One try per node
// would get the run killed, and it wouldn't be retried.
func TestHandlers_icinga_silent(t *testing.T) {
	if !rig.OwnHost(t, "jq") {
		return
	}
	installHandlers(t, "user=awa\npassword=x\nca=/etc/passwd\n")
	fakeProgram(t, "curl", "echo call >>/etc/calls; exit 28")
	rig.WantText(t, handle(t, "root", "icinga2", newMessage(nil, deaths(2, "no answer")...)), "exit 75$")
	rig.WantText(t, rig.FileText(t, "/etc/calls"), "^call\n$")
}
