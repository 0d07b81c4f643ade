//go:build system

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// crashWords are in every output about a crashed server.
const crashWords = awa.RebootedUnexpectedly

// checkKilledAgent kills an agent, which systemd restarts.
func checkKilledAgent(w *witness, watcher, victim *machine) {
	pid := victim.property("MainPID")
	victim.awaitOwnEvent()
	victim.sh("kill -9 " + pid)
	victim.awaitRestart(pid)
	watcher.awaitEvent(victim.name, "restarted: its agent was killed (signal KILL)")
	w.wantNoCrash("a killed agent")
}

// checkRebootAfterKill kills an agent that systemd doesn't restart, and reboots its machine cleanly.
func checkRebootAfterKill(w *witness, watcher, victim *machine) {
	victim.write("/etc/systemd/system/awa-agent.service.d/once.conf", "[Service]\nRestart=no\n")
	victim.must("systemctl", "daemon-reload")
	victim.awaitOwnEvent()
	victim.sh("kill -9 " + victim.property("MainPID"))
	testaid.Await(w.t, bootMost, func() error {
		if state := victim.property("ActiveState"); state != "failed" {
			return fmt.Errorf("the service is %s", state)
		}
		return nil
	})
	victim.sh("rm -r /etc/systemd/system/awa-agent.service.d")
	victim.reboot()
	watcher.awaitEvent(victim.name, "rebooted: its server was rebooted after its agent was killed (signal KILL)")
	w.wantNoCrash("a killed agent and a clean reboot")
}

// checkKilledMachine reboots a machine cleanly, and then cuts its power. Only that is a crash, until a maintenance ends it.
func checkKilledMachine(w *witness, watcher, victim *machine) {
	victim.reboot()
	watcher.awaitEvent(victim.name, "rebooted: its server was rebooted")
	w.wantNoCrash("a clean reboot")

	victim.awaitOwnEvent()
	victim.cutPower()
	victim.start()
	watcher.awaitEvent(victim.name, "rebooted: its server rebooted unexpectedly (crash or power loss)")
	want := regexp.MustCompile(`^AWA WARNING - ` + victim.name + ` ` + crashWords + ": " + say.Crashed.Why() + ` at \d\d:\d\d`)
	for _, m := range w.servers {
		testaid.Await(w.t, bootMost, func() error {
			if r := m.run("check_awa", "-H", m.name); r.code != 1 || !want.MatchString(r.out) {
				return fmt.Errorf("check_awa on %s says, with exit code %d: %s", m.name, r.code, r.all())
			}
			return nil
		})
	}
	var told string
	testaid.Await(w.t, bootMost, func() error {
		told += w.newMessages()
		if !strings.Contains(told, victim.name+" "+crashWords) {
			return fmt.Errorf("the notifications were:\n%s", told)
		}
		return nil
	})
	w.log("a killed machine", watcher.run("check_awa", "-H", watcher.name).out, told)
	w.t.Logf("events and availability:\n%s%s", watcher.must("awa-agent", "events", "--agent", watcher.name, "--node",
		victim.name), watcher.must("awa-agent", "events", "--agent", watcher.name, "--availability"))

	watcher.must("awa-agent", "node", "maintain", victim.name, "--for", "1h", "--agent", watcher.name)
	watcher.must("awa-agent", "node", "maintain", victim.name, "--off", "--agent", watcher.name)
	w.awaitOK()
}

// witness reads what check_awa and the script of configureScript say.
type witness struct {
	t       *testing.T
	servers []*machine
	read    map[string]int // how many messages of each server newMessages has returned
}

// wantNoCrash checks that all is OK after something that is not a crash, and that no notification called it one.
func (w *witness) wantNoCrash(after string) {
	w.t.Helper()
	out := w.awaitOK()
	told := w.newMessages()
	if strings.Contains(told, crashWords) {
		w.t.Errorf("%s was notified as a crash:\n%s", after, told)
	}
	w.log(after, out, told)
}

// awaitOK waits until all agents report that all is OK, and returns what check_awa says.
func (w *witness) awaitOK() (out string) {
	w.t.Helper()
	for _, m := range w.servers {
		testaid.Await(w.t, bootMost, func() error {
			r := m.run("check_awa", "-H", m.name)
			out = r.out
			if r.code != 0 {
				return fmt.Errorf("check_awa on %s says, with exit code %d: %s", m.name, r.code, r.all())
			}
			return nil
		})
	}
	return out
}

// newMessages returns the texts of the notifications since the last call.
func (w *witness) newMessages() (texts string) {
	w.t.Helper()
	if w.read == nil {
		w.read = map[string]int{}
	}
	for _, m := range w.servers {
		file, _ := os.ReadFile(m.path("/var/lib/are-we-alive/told")) // only an agent that was on duty has it
		decoder := json.NewDecoder(strings.NewReader(string(file)))
		for n := 1; ; n++ {
			var message struct{ Title, Body string }
			if decoder.Decode(&message) != nil { // the end, or a message that is being written
				break
			}
			if n > w.read[m.name] {
				w.read[m.name] = n
				texts += message.Title + "\n" + message.Body + "\n"
			}
		}
	}
	return texts
}

func (w *witness) log(after, out, told string) {
	w.t.Helper()
	out = regexp.MustCompile(` ?\|.*`).ReplaceAllString(out, "") // the performance data
	w.t.Logf("after %s, check_awa says:\n%snotifications: %q", after, out, told)
}

// awaitEvent waits until line, as in eventsOf, is the agent's latest event about a node.
func (m *machine) awaitEvent(node, line string) {
	m.t.Helper()
	testaid.Await(m.t, bootMost, func() error {
		all := m.eventsOf(node)
		if len(all) == 0 || all[len(all)-1] != line {
			return fmt.Errorf("%s says of %s\n%s\nwant at the end\n%s", m.name, node, strings.Join(all, "\n"), line)
		}
		return nil
	})
}

// awaitOwnEvent waits until the agent has stored an event about itself since it started, and so has checked itself.
func (m *machine) awaitOwnEvent() {
	m.t.Helper()
	testaid.Await(m.t, bootMost, func() error {
		// The first sweep can end before the join is recorded.
		all := slices.DeleteFunc(m.eventsOf(m.name), func(line string) bool { return strings.HasPrefix(line, "joined") })
		isBack := func(kind string) bool { return len(all) > 0 && strings.HasPrefix(all[len(all)-1], kind) }
		if !slices.ContainsFunc([]string{"online", "restarted", "rebooted"}, isBack) {
			return fmt.Errorf("%s says of itself\n%s", m.name, strings.Join(all, "\n"))
		}
		return nil
	})
}
