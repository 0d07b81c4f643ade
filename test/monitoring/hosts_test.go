//go:build system

package monitoring

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// oddLabel is a label that looks like configuration, and the variable that Nagios has for it.
type oddLabel struct{ key, value, nagios string }

var oddLabels = []oddLabel{
	{"quotes", `a "b" 'c' ` + "`d`", `QUOTES=0;a %22b%22 %27c%27 %60d%60`},
	{"macro", `$USER1$ $host.name$ $`, `MACRO=0;%24USER1%24 %24host.name%24 %24`},
	{"comment", `a; b # c // d /* e`, `COMMENT=0;a%3B b # c // d /* e`},
	{"braces", `} define host { {{{ x }}}`, `BRACES=0;} define host { {{{ x }}}`},
	{"backslash", `a\n\"b\`, `BACKSLASH=0;a%5Cn%5C%22b%5C`},
	{"list", `+a,!b,*`, `LIST=0;+a,!b,*`},
	{"blanks", `  a b  `, `BLANKS=0;%20 a b %20`},
	{"null", `null`, `NULL=0;%6Eull`},
	{"city", `Zürich 50%`, `CITY=0;Zürich 50%`},
	{"os", `Linux`, `OS=0;Linux`},
	{"awa_agents", `10.0.0.5`, `AWA_AGENTS=0;10.0.0.5`},
	{"check_command", `dummy`, `CHECK_COMMAND=0;dummy`},
	{"a-b", `1`, `A-B=0;1`},
	{"a.b", `2`, `A.B=0;2`},
	{"a_b", `3`, `A_B=0;3`},
	{"role", `db`, `ROLE=0;db`},
	{"Role", `DB`, `ROLE+14736A2EB9F4=0;DB`},
}

// hostsScript runs packaging/hosts/awa-hosts on a monitoring host that names only the agent web1.
type hostsScript struct {
	t      *testing.T
	site   rig.Site
	format string
	file   string
}

// newHostsScript installs awa-agent, and a systemctl that runs reload.
func newHostsScript(t *testing.T, s rig.Site, format, file, reload string) hostsScript {
	t.Helper()
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/usr/local/bin")
	rig.Install(t, program.Path("awa-agent"), "/usr/local/bin/awa-agent", "755")
	testaid.NoError(t, os.WriteFile("/etc/are-we-alive/check.json", []byte(`{"agents": ["10.0.0.1"]}`), 0o644))
	h := hostsScript{t, s, format, file}
	h.reloadWith(reload)
	return h
}

func (h hostsScript) reloadWith(line string) {
	script := "#!/bin/sh\n[ $1 != is-active ] || exit 0\n" + line + "\n"
	testaid.NoError(h.t, os.WriteFile("/usr/local/bin/systemctl", []byte(script), 0o755))
}

func (h hostsScript) run(args ...string) string {
	h.t.Helper()
	cmd := exec.Command("../../packaging/hosts/awa-hosts", append([]string{h.format}, args...)...)
	cmd.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	return rig.OutputOf(h.t, cmd)
}

// wantRefused runs the script, which must fail and leave the file as it is.
func (h hostsScript) wantRefused(why string, args ...string) {
	h.t.Helper()
	before := rig.FileText(h.t, h.file)
	rig.WantText(h.t, h.run(args...), "is unchanged", why, "exit 1$")
	rig.WantText(h.t, rig.FileText(h.t, h.file), rig.Exactly(before))
}

// join adds db1 with the odd labels and a failing local check, and a node without an agent that has the given name.
func (h hostsScript) join(agentless string) *rig.Agent {
	h.t.Helper()
	web1 := h.site["web1"]
	db1 := rig.NewAgent(h.t, "db1", "--join=10.0.0.1", "--key-file", web1.Key, "--my-host", "10.0.0.3",
		"--listen", "10.0.0.3",
		"--checks", `{"disk": {"args": ["sh", "-c", "echo full; exit 2"], "attempts": 1}}`)
	db1.Start()
	db1.AwaitLogLine("registered")
	web1.AwaitOutput("awa-agent node list", "db1")
	args := []string{"node", "set", "db1", "--agent", web1.Addr(), "--key-file", web1.Key}
	for _, l := range oddLabels {
		args = append(args, "--label", l.key+"="+l.value)
	}
	rig.Must(h.t, program.Path("awa-agent"), args...)
	web1.MustRun("node add " + agentless + " 10.0.0.2 25483 --tcp")
	return db1
}

// killVoter kills an agent once there are three voters. On the way there are two, and then the list would be read-only.
func (h hostsScript) killVoter(a *rig.Agent) {
	h.t.Helper()
	for _, survivor := range h.site {
		survivor.AwaitOutput("check_awa -o json", `"voters":\s*\[(\s*"\w+",?){3}`)
	}
	a.Kill()
}

// TestIcinga_hosts lets the script alone keep the hosts of Debian's default configuration.
func TestIcinga_hosts(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2")
	installIcinga(t, s)
	rig.Must(t, "rm", icingaConf+"/conf.d/are-we-alive-example.conf")
	edit(t, icingaConf+"/constants.conf", `(?m)^.*const NodeName.*$`, `const NodeName = "web2"`)
	rig.Must(t, "icinga2", "api", "setup", "--cn", "web2")
	edit(t, icingaConf+"/conf.d/app.conf", `false`, `false, enable_service_checks = false`) // only forced checks run
	i := runIcinga(t, "web2")
	h := newHostsScript(t, s, "icinga2", icingaConf+"/conf.d/awa-hosts.conf", `kill -HUP $(cat /run/icinga2/icinga2.pid)`)
	byHand := rig.Documents(t)["docs/reference/hosts.md"].CodeOf("Hosts without systemd")[0]
	rig.Must(t, "sh", "-ec", "umask 077\nPATH=/usr/local/bin:$PATH\n"+byHand)
	rig.WantText(t, rig.FileText(t, h.file), `object Host "web1"`)
	db1 := h.join("generic-host")
	rig.WantText(t, h.run(), "replaced: 9", "installed", "exit 0$")

	i.awaitStates(map[string]int{"db1": 0, "db1!awa-node": 2, "web2!awa-node": 0, "generic-host:node": 0})
	i.checkOddLabels()
	i.checkNotifies(map[string]bool{"db1!ping4": false, "db1!awa-node": true, "web2!ping4": true})
	s["web1"].MustRun("node list --label role=web --exclude WEB1", "web2", "!web1", "!db1")
	h.killVoter(db1)
	i.awaitStates(map[string]int{"db1": 1, "web1": 0})
	down, err := i.record("hosts", "db1")
	testaid.NoError(t, err)
	rig.WantText(t, down.Last.Output, "^AWA CRITICAL - "+say.Offline("db1")+`.*\n`+rig.StartAdvice("db1"))
	i.checkSilence(h)
	s["web1"].MustRun("node remove db1")
	rig.WantText(t, h.run("--host-template=generic-host", "--service-template=generic-service", "--prefix=eu",
		"--key-file=/etc/are-we-alive/check.key"), "installed", "exit 0$")
	rig.AwaitText(t, func() string { return i.names("hosts") }, rig.Exactly("generic-host:node web1 web2"))
	s["web1"].Kill() // the only agent that the monitoring host names
	i.awaitStates(map[string]int{"web1": 1, "web2!awa-node": 0})
}

// checkSilence silences the dead db1. It stays DOWN, and each check moves its reminder two intervals ahead.
func (i *icinga) checkSilence(h hostsScript) {
	i.t.Helper()
	h.site["web1"].MustRun("node maintain db1 --until-online")
	rig.WantText(i.t, h.run(), "installed", "exit 0$")
	h.site["web1"].MustRun("node set db1 --host 10.0.0.4") // only a later check shows this address
	testaid.Await(i.t, time.Minute, func() error {
		i.force("Host", "db1")
		db1, err := i.record("hosts", "db1")
		if err != nil || db1.State != 1 || !strings.Contains(db1.Last.Output, "10.0.0.4") {
			return fmt.Errorf("db1 has %+v (%v), want it DOWN at its new address", db1, err)
		}
		var found []struct {
			Attrs struct {
				Next float64 `json:"next_notification"`
			}
		}
		if err := i.ask("objects/notifications/db1!mail-icingaadmin", "", &found); err != nil || len(found) == 0 {
			return fmt.Errorf("db1 has no notification (%v)", err)
		}
		if left := time.Until(time.Unix(int64(found[0].Attrs.Next), 0)); left < time.Minute || left > 2*time.Minute {
			return fmt.Errorf("the next reminder about db1 is in %v, want 1 to 2 min", left)
		}
		return nil
	})
}

// force starts a check of a Host or a Service, unless one was just started.
func (i *icinga) force(kind, name string) {
	if time.Since(i.forced) > 200*time.Millisecond {
		i.forced = time.Now()
		body := fmt.Sprintf(`{"type": %q, %q: %q, "force": true}`, kind, strings.ToLower(kind), name)
		i.ask("actions/reschedule-check", body, new([]any)) // fails while Icinga reloads
	}
}

// awaitStates forces checks of the named hosts and services until they are in these hard states.
func (i *icinga) awaitStates(states map[string]int) {
	i.t.Helper()
	for name, want := range states {
		kind := "Host"
		if strings.Contains(name, "!") {
			kind = "Service"
		}
		lower := strings.ToLower(kind)
		testaid.Await(i.t, time.Minute, func() error {
			found, err := i.record(lower+"s", name)
			if err == nil && found.State == want && found.StateType == 1 && strings.HasPrefix(found.Last.Output, "AWA") {
				return nil
			}
			i.force(kind, name)
			return fmt.Errorf("%s is not in the hard state %d: %+v (%v)", name, want, found.Last, err)
		})
	}
}

// checkNotifies checks which services have notifications turned on.
func (i *icinga) checkNotifies(services map[string]bool) {
	i.t.Helper()
	for name, want := range services {
		var found []struct{ Attrs map[string]any }
		testaid.NoError(i.t, i.ask("objects/services/"+name, "", &found))
		if got := found[0].Attrs["enable_notifications"]; got != want {
			i.t.Errorf("enable_notifications of %s = %v, want %v", name, got, want)
		}
	}
}

// names returns the sorted names of all objects of a kind.
func (i *icinga) names(kind string) string {
	var all []struct{ Name string }
	if err := i.ask("objects/"+kind, "", &all); err != nil {
		return err.Error()
	}
	var names []string
	for _, object := range all {
		names = append(names, object.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// checkOddLabels checks that db1 has each label as a variable and a group, and nothing else from them.
func (i *icinga) checkOddLabels() {
	i.t.Helper()
	var found []struct {
		Attrs struct {
			Groups []string
			Vars   struct {
				Label map[string]string `json:"awa_label"`
			}
		}
	}
	testaid.NoError(i.t, i.ask("objects/hosts/db1", "", &found))
	want := map[string]string{}
	for _, l := range oddLabels {
		want[l.key] = strings.ReplaceAll(l.value, "$", "$$") // the API shows macros unexpanded
	}
	if db1 := found[0].Attrs; !maps.Equal(db1.Vars.Label, want) || len(db1.Groups) != len(want) {
		i.t.Errorf("db1 has %+v, want the labels %q and a group for each", db1, want)
	}
	rig.WantText(i.t, i.names("services"), "db1!awa-node db1!ping4 generic-host")
	rig.WantText(i.t, i.names("notifications"), "db1!mail-icingaadmin", "db1!awa-node!mail-icingaadmin")
}

// TestNagios_hosts lets the script alone keep the hosts of Nagios, and makes each of its steps fail.
func TestNagios_hosts(t *testing.T) {
	if !rig.OwnHost(t, "nagios4") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2")
	installPlugin(t, s)
	rig.Must(t, "mount", "-t", "tmpfs", "tmpfs", "/run")
	reload := fmt.Sprint("kill -HUP ", startNagios(t, nagiosOwnHosts, "templates.cfg"))
	awaitNagios(t, "web2", "", "0", ".*")
	h := newHostsScript(t, s, "nagios", nagiosConf+"/conf.d/awa-hosts.cfg", reload)
	rig.WantText(t, h.run(), "was not created", "Duplicate definition", "--existing", "exit 1$")
	rig.WantText(t, rig.Must(t, "ls", nagiosConf+"/conf.d"), "!awa-hosts")

	const existing = "--existing=web2"
	h.reloadWith("exit 127")
	rig.WantText(t, h.run(existing), "was not created: systemctl can't reload", "Hosts without systemd", "exit 1$")
	rig.WantText(t, rig.Must(t, "ls", nagiosConf+"/conf.d"), "!awa-hosts")
	h.reloadWith(reload)

	unloaded := exec.Command("../../packaging/hosts/awa-hosts", "nagios")
	unloaded.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "AWA_HOSTS_FILE=/run/unloaded.cfg"}
	rig.WantText(t, rig.OutputOf(t, unloaded), "was not created: nagios doesn't load it", "exit 1$")

	db1 := h.join("null")
	var outputs [2]string
	var runs sync.WaitGroup
	for n := range outputs {
		runs.Go(func() { outputs[n] = h.run(existing) })
	}
	runs.Wait()
	slices.Sort(outputs[:])
	rig.WantText(t, outputs[0], "replaced: 10", "template are-we-alive-host", "installed", "exit 0$")
	rig.WantText(t, outputs[1], "^exit 0$")
	rig.WantText(t, rig.Must(t, "nagios4", "-v", nagiosConf+"/nagios.cfg"), "Total Warnings: 0\n")
	var variables []string
	for _, l := range oddLabels {
		variables = append(variables, regexp.QuoteMeta("\t_AWA_LABEL_"+l.nagios+"\n"))
	}
	awaitNagios(t, "db1", "", "0", "AWA WARNING .*full.*", variables...)
	awaitNagios(t, "db1", "awa-node", "2", "AWA CRITICAL .*full.*")
	awaitNagios(t, "web2", "awa-node", "0", "AWA OK .*")
	awaitNagios(t, "null:node", "", "0", "AWA OK .*")

	h.killVoter(db1)
	awaitNagios(t, "db1", "", "1", "AWA CRITICAL - "+say.Offline("db1")+".*", nagiosAdvice("db1"))
	awaitNagios(t, "db1", "awa-node", "2", "AWA CRITICAL - "+say.Offline("db1")+".*", nagiosAdvice("db1"))
	s["web1"].MustRun("node maintain db1 --for 1h")
	rig.WantText(t, h.run(existing), "installed", "exit 0$")
	s["web1"].MustRun("node set db1 --host 10.0.0.4") // only a later check of the host shows this address
	awaitNagios(t, "db1", "", "1", "AWA CRITICAL - "+say.Offline("db1")+".*", `long_plugin_output=.*10\.0\.0\.4`)

	s["web1"].MustRun("node remove db1")
	h.checkRefusals(existing)
	h.reloadWith(reload)
	rig.WantText(t, h.run(existing, "--host-template=linux-server", "--service-template=generic-service",
		"--key-file=/etc/are-we-alive/check.key"), "installed", "exit 0$")
	rig.AwaitText(t, func() string {
		text, _ := os.ReadFile(nagiosState + "/status.dat") // missing during a reload
		return string(text)
	}, "host_name=web1\n", "!host_name=db1\n")
}

// nagiosOwnHosts is a host that Nagios has before the script runs.
const nagiosOwnHosts = `
define host {
    use            linux-server
    host_name      web2
    check_command  return-ok
}
define service {
    use                  generic-service
    host_name            web2
    service_description  Own
    check_command        return-ok
}
`

// checkRefusals makes each step of the script fail while the list has a change to install.
func (h hostsScript) checkRefusals(existing string) {
	h.t.Helper()
	h.wantRefused("no node is selected", "--label", "role=none")
	h.wantRefused("printed no hosts", "--version")
	h.wantRefused("can't validate")
	h.wantRefused("permission denied", existing, "--key-file", h.site["web1"].Key)

	lone := rig.NewAgent(h.t, "web9", "--first", "--key-file", h.site["web1"].Key, "--my-host", "10.0.0.4",
		"--listen", "10.0.0.4")
	lone.Start()
	lone.AwaitLogLine("registered")
	h.wantRefused("a different cluster", "--agent", "10.0.0.4")

	installed := rig.FileText(h.t, h.file)
	edit(h.t, h.file, `" \d+\n`, "\" 999\n")
	h.wantRefused("older than the installed file", existing)
	rig.Write(h.t, h.file, installed)

	h.reloadWith("exit 1")
	h.wantRefused("can't reload", existing)
}
