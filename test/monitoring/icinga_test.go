//go:build system

package monitoring

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// icingaName is Icinga's node name, which is also the name in its certificate.
const icingaName = "icinga1.example.org"

// The directories of Debian's Icinga 2.
const (
	icingaConf  = "/etc/icinga2"
	icingaState = "/var/lib/icinga2"
	icingaCache = "/var/cache/icinga2"
)

// TestIcinga monitors a cluster with Icinga 2 and the unmodified files in packaging/icinga2: as one
// service, as a service for a subset of nodes, and as a host check per node. One agent dies, then
// all do, and they come back.
func TestIcinga(t *testing.T) {
	if !rig.OwnHost(t, "icinga2") {
		return
	}
	s := rig.NewSite(t, "10.0.0", "web1 web2 db1")
	i := startIcinga(t, s, icingaSite())

	up := func(name string) icingaWant {
		return icingaWant{"hosts", name, 0, `AWA OK - ` + name + ` online.*`, "", icingaValues("1", "0", "null", "0", "1")}
	}
	well := []icingaWant{
		{"services", "web-cluster!awa", 0, `AWA OK - 3 nodes online`, "", icingaValues("3", "0", "null", "0", "3")},
		{"services", "verbose!awa", 0, `AWA OK - 3 nodes online`, icingaTable("Online", ""), nil},
		{kind: "services", name: "web-cluster!awa databases", output: `AWA OK - 1 node online`,
			perfdata: icingaValues("1", "0", "0", "0.5", "1")},
		up("web1"), up("web2"), up("db1"),
		{"hosts", "web-cluster", 0, `The service awa shows the state of this cluster.`, "", nil},
		{"hosts", "db1.example.org", 0, `AWA OK - db1 online.*`, "", icingaValues("1", "0", "null", "0", "1")},
		{"hosts", "web2.example.org", 0, `AWA OK - web2 online.*`, "", icingaValues("1", "0", "null", "0", "1")},
	}
	i.await(well)
	i.checkExample()
	i.checkEveryOption()
	s["db1"].Kill()
	offline := "AWA CRITICAL - " + say.AgentDown.Plugin("db1")
	advice := "\n" + problems("db1", "10.0.0.3:25483")
	down := icingaValues("0", "1", "null", "0", "1")
	i.await([]icingaWant{
		{
			"services", "web-cluster!awa", 2, offline + ` \(2 of 3 online\)`,
			advice, icingaValues("2", "1", "null", "0", "3"),
		},
		{
			"services", "web-cluster!awa databases", 2, offline + ` \(0 of 1 online\)`,
			advice, icingaValues("0", "1", "0", "0.5", "1"),
		},
		{"services", "verbose!awa", 2, offline + ".*", icingaTable("Offline", say.AgentDown.Why()), nil},
		{"services", "verbose!one line", 2, offline + ".*", "", nil},
		{"services", "web-cluster!one line", 2, offline + ".*", "", nil},
		up("web1"), up("web2"),
		{"hosts", "db1", 1, offline, "", down},
		{"hosts", "db1.example.org", 1, offline, "", down},
	})
	s["web1"].Kill()
	s["web2"].Kill()
	const nobody = `AWA CRITICAL - no status: .*`
	i.await([]icingaWant{
		{"services", "web-cluster!awa", 2, nobody, "", nil},
		{"hosts", "web1", 1, nobody, "", nil},
		{"hosts", "web2", 1, nobody, "", nil},
		{"hosts", "db1", 1, nobody, "", nil},
		{kind: "hosts", name: "web2.example.org", state: 1,
			output: `AWA CRITICAL - no status: agent 10\.0\.0\.2:25483 refuses connections`},
	})
	for _, a := range s {
		a.Start()
	}
	i.await(well)
}

// checkExample verifies what check results don't show: the example's hosts have addresses, which
// other checks need, and each host and service notifies someone.
func (i *icinga) checkExample() {
	i.t.Helper()
	var hosts, told []struct {
		Name  string
		Attrs struct{ Address string }
	}
	testaid.NoError(i.t, errors.Join(i.ask("objects/hosts", "", &hosts), i.ask("objects/notifications", "", &told)))
	addresses, notifications := map[string]string{}, map[string]bool{}
	for _, h := range hosts {
		addresses[h.Name] = h.Attrs.Address
	}
	for _, n := range told {
		notifications[n.Name] = true
	}
	for name, want := range map[string]string{"web1": "10.0.0.1", "web2": "10.0.0.2", "db1": "10.0.0.3", "web-cluster": "",
		"web-cluster!awa": "", "web-cluster!awa databases": ""} {
		if got := addresses[name]; got != want {
			i.t.Errorf("%s has the address %q, want %q", name, got, want)
		}
		if !notifications[name+"!mail-icingaadmin"] {
			i.t.Errorf("nobody is notified of %s", name)
		}
	}
}

// everyOption pairs each variable of the "awa" command, in Icinga syntax, with the check_awa
// arguments that it produces. It omits the variables that every service here sets.
var everyOption = [][2]string{
	{`awa_port = 25483`, `-p 25483`},
	{`awa_key_file = "/etc/are-we-alive/check.key"`, `-k /etc/are-we-alive/check.key`},
	{`awa_timeout = 3.5`, `-t 3.500000`},
	{`awa_no_answer_state = "unknown"`, `--no-answer-state unknown`},
	{`awa_timeout_state = "critical"`, `--timeout-state critical`},
	{`awa_perfdata = "nodes"`, `--perfdata nodes`},
	{`awa_mesh = true`, `--mesh`},
	{`awa_problems = true`, `--problems`},
	{`awa_sort = "since"`, `--sort since`},
	{`awa_verbose = true`, `-v`},
	{`awa_warning = 0`, `-w 0`},
	{`awa_critical = "10%"`, `-c 10%`},
	{`awa_unreachable_warning = "~:"`, `--unreachable-warning ~:`},
	{`awa_unreachable_critical = "50%"`, `--unreachable-critical 50%`},
	{`awa_behind_warning = 100`, `--behind-warning 100`},
	{`awa_behind_critical = 200`, `--behind-critical 200`},
	{`awa_skew_warning = 60`, `--skew-warning 60`},
	{`awa_skew_critical = 61.5`, `--skew-critical 61.500000`},
	{`awa_rtt_warning = 3`, `--rtt-warning 3`},
	{`awa_rtt_critical = 4`, `--rtt-critical 4`},
	{`awa_response_warning = "2s"`, `--response-warning 2s`},
	{`awa_response_critical = 5`, `--response-critical 5`},
	{`awa_loss_warning = 50`, `--loss-warning 50`},
	{`awa_loss_critical = "60%"`, `--loss-critical 60%`},
	{`awa_no_majority_state = "ok"`, `--no-majority-state ok`},
	{`awa_stopped_state = "warning"`, `--stopped-state warning`},
	{`awa_checks = "warning"`, `--checks warning`},
	{`awa_health = [ "LAST_MAJORITY=ok", "DISK_FULL=critical" ]`, `--health LAST_MAJORITY=ok --health DISK_FULL=critical`},
	{`awa_nodes = [ "web1", "DB1" ]`, `--node web1 --node DB1`},
	{`awa_labels = [ "role=web" ]`, `--label role=web`},
	{`awa_exclude = [ "test*", "*.old" ]`, `--exclude test* --exclude *.old`},
}

// checkEveryOption checks that all variables reach the command line and that check_awa accepts
// them. Every flag in check_awa --help must be covered, except those that make no sense for a service.
func (i *icinga) checkEveryOption() {
	i.t.Helper()
	const name = "web-cluster!awa every option"
	i.await([]icingaWant{{"services", name, 0, `AWA OK - web1 online.*`, `(?s:.*)`, nil}})
	found, err := i.record("services", name)
	testaid.NoError(i.t, err)
	line := strings.Trim(fmt.Sprint(found.Last.Command), "[]") + " "
	for _, o := range everyOption {
		if !strings.Contains(line, " "+o[1]+" ") {
			i.t.Errorf("of %s comes not %s but %s", o[0], o[1], line)
		}
	}
	help := program.Run(i.t, "check_awa", "--help").Out
	flags := regexp.MustCompile(`(?m)^  (?:-\w|(?:    )?--[\w-]+)`).FindAllString(help, -1)
	omitted := []string{"-o", "-V", "-h", "--color", "--watch", "--wait", "--ready", "--last-state",
		"--as", "--for", "--address", "--ping-warning", "--ping-critical", "--ping-packets", "--last-perfdata",
		"--last-output", "--hold", "--muted", "--command-file", "--downtime"}
	for _, f := range flags {
		f = strings.TrimSpace(f)
		if !slices.Contains(omitted, f) && !strings.Contains(line, " "+f+" ") {
			i.t.Errorf("no variable sets %s: %s", f, line)
		}
	}
	if len(flags) <= len(everyOption) {
		i.t.Errorf("check_awa --help lists only %q", flags)
	}
}

// icingaSite returns objects that an administrator might add to the example.
func icingaSite() string {
	var options strings.Builder
	for _, o := range everyOption {
		options.WriteString("  vars." + o[0] + "\n")
	}
	return fmt.Sprintf(`
object Service "awa every option" {
  host_name = "web-cluster"
  import "awa-service"
%s}
object Host "verbose" {
  import "web-cluster-defaults"
  check_command = "dummy"
  vars += { awa_cluster = true, awa_verbose = true }
}
apply Service "one line" {
  import "awa-service"
  vars.awa_verbose = false
  assign where host.vars.awa_cluster
}
object Host "db1.example.org" {
  import "awa-node-host"
  address = "10.0.0.3"
  vars.awa_node = "db1"
  vars.awa_agents = [ "10.0.0.1", "10.0.0.2", "$address$" ]
  // These are for services. A host is down when its node is.
  vars.awa_critical = 1
  vars.awa_exclude = "db*"
}
object Host "web2.example.org" { // it is asked itself
  import "awa-node-host"
  address = "10.0.0.2"
  vars.awa_node = "web2"
}
`, options.String())
}

// icingaWant is the hard state that a service or host (kind) must reach.
type icingaWant struct {
	kind, name string
	state      int               // of a host, 0 is UP and 1 is DOWN
	output     string            // a regular expression for the first line
	table      string            // likewise, for the lines below it
	perfdata   map[string]string // by label; nil: not compared
}

// icingaTable returns the -v table for all nodes. db1 sorts first both by name and as a problem.
func icingaTable(status, why string) string {
	table := "\n"
	if status != "Online" {
		table += rig.StartAdvice("db1")
	}
	table += rig.TableHead + rig.TableRow("db1", status, "10.0.0.3:25483", why)
	table += "\n" + rig.TableRow("web1", "Online", "10.0.0.1:25483", "")
	table += "\n" + rig.TableRow("web2", "Online", "10.0.0.2:25483", "")
	return table + "\n" + strings.TrimSpace(rig.TableFacts)
}

// problems returns the pattern for the long output of a cluster's service, if the agent at an address is down.
func problems(name, addr string) string {
	return rig.StartAdvice(name) + rig.TableHead +
		rig.TableRow(name, "Offline", addr, say.AgentDown.Why()) + "\n" + strings.TrimSpace(rig.TableFacts)
}

// icingaValues returns the expected perfdata for every check_awa label, as Icinga parses it: value,
// warn, crit, min, max.
func icingaValues(online, offline, warning, critical, nodes string) map[string]string {
	values := map[string]string{
		"online":      online + ` null null 0 ` + nodes,
		"offline":     offline + ` ` + warning + ` ` + critical + ` 0 ` + nodes,
		"unreachable": `0 0 null 0 ` + nodes,
		"mismatch":    `0 ` + warning + ` ` + critical + ` 0 ` + nodes,
		"maintenance": `0 null null 0 null`,
		"health":      `0 null null 0 null`,
		"time":        `\d[^ ]* null null 0 null`,
		"state":       `[0-3] null null 0 3`,
	}
	if online != "0" { // these values need an online node
		values["behind"] = `\d+ null null 0 null`
		values["rtt_max"] = `\d[^ ]* null null 0 null`
		values["skew_max"] = `\d[^ ]* 5 null 0 null`
	}
	return values
}

// icinga is a running Icinga 2.
type icinga struct {
	t        *testing.T
	log      *testaid.Log // its warnings
	client   *http.Client
	password string    // of the API's user root
	forced   time.Time // when checks were last asked for
}

// startIcinga starts Debian's Icinga 2 as the nagios user, with its default configuration, the API,
// the shipped files and the test's objects. Debian's example host and mail delivery are disabled.
func startIcinga(t *testing.T, s rig.Site, own string) *icinga {
	t.Helper()
	installIcinga(t, s)
	rig.Must(t, "icinga2", "api", "setup", "--cn", icingaName)
	for _, name := range []string{"apt", "downtimes", "hosts", "services"} {
		rig.Must(t, "rm", icingaConf+"/conf.d/"+name+".conf")
	}
	testaid.NoError(t, os.WriteFile(icingaConf+"/conf.d/site.conf", []byte(own), 0o644))
	rig.WantText(t, rig.Must(t, "icinga2", "daemon", "-C"), "!warning/")
	i := runIcinga(t, icingaName)
	// A test of the handler provokes this warning.
	t.Cleanup(func() {
		rig.WantText(t, i.log.String(), `^([^\n]*Missing permission: actions/process-check-result\n)*$`)
	})
	return i
}

// installIcinga adds the plugin and the shipped files to Debian's configuration, and turns notifications off.
func installIcinga(t *testing.T, s rig.Site) {
	t.Helper()
	rig.OwnFolder(t, icingaState, icingaCache, "/var/log/icinga2", "/var/spool/icinga2")
	testaid.NoError(t, syscall.Mount("tmpfs", "/run", "tmpfs", 0, ""))
	rig.Must(t, "/usr/lib/icinga2/prepare-dirs")
	installPlugin(t, s)
	rig.Must(t, "sh", "-c", "install -m 644 ../../packaging/icinga2/are-we-alive-*.conf "+icingaConf+"/conf.d")
	rig.Write(t, icingaConf+"/conf.d/app.conf", `object IcingaApplication "app" { enable_notifications = false }`)
}

// runIcinga starts Icinga, whose certificate has the given name, and waits for its API.
func runIcinga(t *testing.T, name string) *icinga {
	t.Helper()
	log, _ := rig.StartServer(t, exec.Command("icinga2", "daemon", "-x", "warning"))
	i := &icinga{t: t, log: log}
	i.login(name)
	return i
}

// login waits for the API to come up, and reads its credentials.
func (i *icinga) login(name string) {
	i.t.Helper()
	users := rig.FileText(i.t, icingaConf+"/conf.d/api-users.conf")
	i.password = regexp.MustCompile(`password = "(\w+)"`).FindStringSubmatch(users)[1]
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(rig.FileText(i.t, icingaState+"/certs/ca.crt")))
	i.client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: name},
	}}
	testaid.Await(i.t, 30*time.Second, func() error { return i.ask("status/ApiListener", "", new([]any)) })
}

// ask calls Icinga's API, with POST if there is a body, and decodes the results.
func (i *icinga) ask(path, body string, results any) error {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(i.t.Context(), method, "https://localhost:5665/v1/"+path,
		strings.NewReader(body))
	if err != nil {
		return err
	}
	req.SetBasicAuth("root", i.password)
	req.Header.Set("Accept", "application/json")
	b, err := rig.BodyOf(i.client.Do(req))
	if err != nil {
		return err
	}
	return json.Unmarshal(b, &struct{ Results any }{results})
}

// icingaRecord holds the fields of an Icinga service or host that the tests use.
type icingaRecord struct {
	State     int `json:"state"`
	StateType int `json:"state_type"` // 1: hard
	Last      *struct {
		Output  string
		Command any // a list of words, if it is a plugin's
	} `json:"last_check_result"`
}

// record returns Icinga's record, or an error if no check has run yet.
func (i *icinga) record(kind, name string) (icingaRecord, error) {
	var found []struct{ Attrs icingaRecord }
	err := i.ask("objects/"+kind+"/"+strings.ReplaceAll(name, " ", "%20"), "", &found)
	switch {
	case err != nil:
		return icingaRecord{}, err
	case len(found) != 1 || found[0].Attrs.Last == nil:
		return icingaRecord{}, errors.New("it has not been checked")
	}
	return found[0].Attrs, nil
}

// perfdata returns the last check's performance data by label, as Icinga parses it: value, warn,
// crit, min, max.
func (i *icinga) perfdata(name string) (map[string]string, error) {
	object := fmt.Sprintf(`get_host(%q)`, name)
	if host, service, ok := strings.Cut(name, "!"); ok {
		object = fmt.Sprintf(`get_service(%q, %q)`, host, service)
	}
	const parseKnown = `.filter(x => !x.contains("=U;")).map(x => parse_performance_data(x))` // as Icinga's writers do
	script := fmt.Sprintf(`{"command": %q}`, object+".last_check_result.performance_data"+parseKnown)
	var found []struct {
		Result []struct {
			Label                       string
			Value, Warn, Crit, Min, Max json.RawMessage
		}
	}
	if err := i.ask("console/execute-script", script, &found); err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, f := range found {
		for _, v := range f.Result {
			values[v.Label] = string(bytes.Join([][]byte{v.Value, v.Warn, v.Crit, v.Min, v.Max}, []byte(" ")))
		}
	}
	return values, nil
}

// await waits until Icinga reports the wanted states. It forces a check every second instead of
// every minute.
func (i *icinga) await(all []icingaWant) {
	i.t.Helper()
	testaid.Await(i.t, time.Minute, func() error {
		if err := i.forceChecks(); err != nil {
			return err
		}
		for _, w := range all {
			if err := i.compare(w); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
		return nil
	})
}

// forceChecks asks for a check of all hosts and services, at most once a second.
func (i *icinga) forceChecks() error {
	if time.Since(i.forced) <= time.Second {
		return nil
	}
	for _, kind := range []string{"Host", "Service"} {
		err := i.ask("actions/reschedule-check", `{"type":"`+kind+`","filter":"true","force":true}`, new([]any))
		if err != nil {
			return err
		}
	}
	i.forced = time.Now()
	return nil
}

// compare returns an error that describes how Icinga's record differs from w.
func (i *icinga) compare(w icingaWant) error {
	found, err := i.record(w.kind, w.name)
	if err != nil {
		return err
	}
	whole := regexp.MustCompile(`\A` + w.output + ` ?` + w.table + `\s*\z`) // a space precedes the perfdata
	switch {
	case found.State != w.state || found.StateType != 1:
		return fmt.Errorf("it is not in the hard state %d: %+v", w.state, *found.Last)
	case !whole.MatchString(found.Last.Output):
		return fmt.Errorf("its output is not %s but\n%s", whole, found.Last.Output)
	case w.perfdata == nil:
		return nil
	}
	values, err := i.perfdata(w.name)
	delete(values, "loss_max") // it appears once an agent has enough samples
	if w.kind == "services" {  // they have fixed labels
		for _, label := range []string{"stopped", "unjudged"} {
			if !strings.HasPrefix(values[label], "0 ") {
				return errors.Join(err, fmt.Errorf("its perfdata are %q, want %s=0", values, label))
			}
			delete(values, label)
		}
	}
	if err == nil && !maps.EqualFunc(w.perfdata, values, matches) {
		err = fmt.Errorf("its perfdata are %q, want %q", values, w.perfdata)
	}
	return err
}
