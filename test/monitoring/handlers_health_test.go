//go:build system

package monitoring

import (
	"testing"
	"time"

	"are-we-alive/test/support/rig"
)

// codeEvent returns an event about a health code of db1.
func codeEvent(code, event, severity string, more object) object {
	e := nodeEvent("db1", event, severity, "", more)
	e["code"] = code
	delete(e, "node_id")
	return e
}

// TestHandlers_crashEndsSilently checks that people hear of an unexpected reboot only once.
func TestHandlers_crashEndsSilently(t *testing.T) {
	if !rig.OwnHost(t, "jq") {
		return
	}
	installHandlers(t, "url=http://127.0.0.1:8065/\nsendmail="+handlerFolder+"/sendmail")
	fakeProgram(t, "sendmail", "cat")
	fakeProgram(t, "curl", `cat >/dev/null; echo "$*"`)
	crash := codeEvent("UNEXPECTED_REBOOT", "raised", "warning", nil)
	dead := nodeEvent("db2", "offline", "critical", "offline", nil)
	for _, name := range []string{"mail", "webhook"} {
		rig.WantText(t, handle(t, "root", name, newMessage([]object{crash}, crash)), "something happened")
		for _, end := range []string{"cleared", "maintenance"} {
			mustHandle(t, name, newMessage([]object{dead}, codeEvent("UNEXPECTED_REBOOT", end, "ok", nil)))
		}
	}
	rig.WantText(t, handle(t, "root", "mail", newMessage([]object{crash, dead}, dead)), `db2: offline\s*exit 0$`)
}

// TestHandlers_alertmanager_health checks that each lossy path is an alert, and that the alert of an unexpected reboot
// lasts without reminders.
func TestHandlers_alertmanager_health(t *testing.T) {
	if !rig.OwnHost(t, "prometheus-alertmanager", "curl", "jq") {
		return
	}
	startAlertmanager(t)
	installHandlers(t, "url=http://127.0.0.1:9093\n")
	say := func(a alert) string {
		if time.Until(a.EndsAt) > time.Hour {
			return a.Labels["code"] + " lasts"
		}
		return a.Labels["code"] + " " + a.Labels["peer"]
	}
	awaitAlerts(t, say)
	path := func(peer, event, severity string) object {
		return codeEvent("PACKET_LOSS", event, severity, object{"peer": peer})
	}
	m := newMessage(nil, path("web1", "raised", "warning"), path("web2", "raised", "warning"),
		codeEvent("UNEXPECTED_REBOOT", "raised", "warning", nil))
	m["repeat_s"] = 300
	mustHandle(t, "alertmanager", m)
	awaitAlerts(t, say, "PACKET_LOSS web1", "PACKET_LOSS web2", "UNEXPECTED_REBOOT lasts")
	ends := []object{path("web1", "cleared", "ok"), codeEvent("UNEXPECTED_REBOOT", "cleared", "ok", nil)}
	mustHandle(t, "alertmanager", newMessage(nil, ends...))
	awaitAlerts(t, say, "PACKET_LOSS web2")
}

// TestHandlers_doubtOnce checks that people read once that the sender may be cut off. Older agents send no body.
func TestHandlers_doubtOnce(t *testing.T) {
	if !rig.OwnHost(t, "jq") {
		return
	}
	installHandlers(t, "url=http://127.0.0.1:8065/\nsendmail="+handlerFolder+"/sendmail")
	fakeProgram(t, "sendmail", "cat")
	fakeProgram(t, "curl", `cat >/dev/null; echo "$*"`)
	for _, name := range []string{"mail", "webhook"} {
		m := newMessage(nil, nodeEvent("db1", "offline", "critical", "offline", nil))
		m["isolated"] = true
		rig.WantText(t, handle(t, "root", name, m), "the fault may be its own")
		m["may_be_cut_off"] = true
		m["title"] = "db1 is offline"
		m["body"] = "no answer, though web1 itself may be cut off"
		rig.WantText(t, handle(t, "root", name, m), "may be cut off", "!the fault may be its own")
	}
}
