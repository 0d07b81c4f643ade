package hosts

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// shipped returns a file of the directory packaging.
func shipped(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../packaging/" + name)
	testaid.NoError(t, err)
	return string(text)
}

// block returns text from the first match of start to the next closing brace at the start of a line.
func block(t *testing.T, text, start string) string {
	t.Helper()
	found := regexp.MustCompile(`(?s)` + start + `.*?\n}`).FindString(text)
	if found == "" {
		t.Fatalf("there is no %s in\n%s", start, text)
	}
	return found
}

// schedule is how a monitoring system checks an object.
type schedule struct {
	interval time.Duration // between checks while all is well
	retries  time.Duration // from the first failed check to the hard state
}

// scheduleOf reads the schedule from an object, followed by its templates. The first value of a setting counts.
func scheduleOf(t *testing.T, blocks ...string) schedule {
	t.Helper()
	setting := func(name string) (number, unit time.Duration) {
		found := regexp.MustCompile(name + `[ =]+(\d+)(s?)`).FindStringSubmatch(strings.Join(blocks, "\n"))
		if found == nil {
			t.Fatalf("there is no %s in %q", name, blocks)
		}
		n, err := strconv.Atoi(found[1])
		testaid.NoError(t, err)
		if found[2] == "s" {
			return time.Duration(n), time.Second
		}
		return time.Duration(n), time.Minute
	}
	attempts, _ := setting("max_check_attempts")
	interval, intervalUnit := setting("check_interval")
	retry, retryUnit := setting("retry_interval")
	return schedule{interval: interval * intervalUnit, retries: (attempts - 1) * retry * retryUnit}
}

// A dead node notifies only through its host if the host is hard DOWN first. In the worst case, the node dies just
// after a check of its host, and just before a check of its service.
func TestWrite_hostIsHardBeforeService(t *testing.T) {
	const margin = time.Minute // for slow checks and a late scheduler
	icingaText := mustWrite(t, icinga(), testSet(), testOptions()) + shipped(t, "icinga2/are-we-alive-apply.conf")
	nagiosText := mustWrite(t, nagios(), testSet(), testOptions()) + shipped(t, "nagios/templates.cfg")
	inIcinga := func(start string) string { return block(t, icingaText, start) }
	inNagios := func(start string) string { return block(t, nagiosText, start) }
	serviceTemplate := regexp.MustCompile(`use +([\w-]+)`).FindStringSubmatch(inNagios("define service"))[1]
	for system, c := range map[string]struct{ host, service schedule }{
		"Icinga": {
			scheduleOf(t, inIcinga("object Host "), inIcinga("template Host")),
			scheduleOf(t, inIcinga("object Service"), inIcinga("template Service")),
		},
		"Nagios": {
			scheduleOf(t, inNagios("define host "), inNagios(`name +are-we-alive-node\n`)),
			scheduleOf(t, inNagios("define service"), inNagios(`name +`+serviceTemplate+`\n`),
				inNagios(`name +are-we-alive-cluster\n`)),
		},
	} {
		if latest := c.host.interval + c.host.retries; c.service.retries < latest+margin {
			t.Errorf("%s: the service can be hard after %v, and the host only after %v", system, c.service.retries, latest)
		}
	}
}

func TestWrite_checksPrintAdvice(t *testing.T) {
	text := mustWrite(t, icinga(), testSet(), testOptions())
	for _, object := range []string{"object Host ", "object Service"} {
		if got := block(t, text, object); !strings.Contains(got, "vars.awa_verbose = true") {
			t.Errorf("this check lacks -v:\n%s", got)
		}
	}
	for _, command := range []string{"check_awa_node", "check_awa_node_service"} {
		if got := block(t, shipped(t, "nagios/commands.cfg"), `command_name +`+command+`\n`); !strings.Contains(got, " -v ") {
			t.Errorf("this check lacks -v:\n%s", got)
		}
	}
}

func TestWrite_headerNamesTheFilesItNeeds(t *testing.T) {
	for format, files := range map[string][]string{
		"icinga2": {"are-we-alive-commands.conf", "are-we-alive-apply.conf"},
		"nagios":  {"commands.cfg", "templates.cfg"},
	} {
		l, _ := LanguageOf(format)
		header, _, _ := strings.Cut(mustWrite(t, l, testSet(), testOptions()), "\n\n")
		for _, name := range files {
			if shipped(t, format+"/"+name) == "" || !strings.Contains(header, name) {
				t.Errorf("the header doesn't name %s:\n%s", name, header)
			}
		}
	}
}

func TestScript_helpListsTheDocumentedOptions(t *testing.T) {
	page := shipped(t, "../docs/reference/hosts.md")
	table := regexp.MustCompile(`(?s)\| Option \| Effect \|.*?\n\n`).FindString(page)
	options := regexp.MustCompile(`--[a-z][a-z-]+`).FindAllString(table, -1)
	if len(options) == 0 {
		t.Fatal("docs/reference/hosts.md has no table of options")
	}
	for _, args := range []string{"--help", "-h"} {
		help, err := exec.CommandContext(t.Context(), "../../../packaging/hosts/awa-hosts", args).Output()
		testaid.NoError(t, err)
		for _, option := range options {
			if !strings.Contains(string(help), "  "+option+" ") {
				t.Errorf("awa-hosts %s lacks %s:\n%s", args, option, help)
			}
		}
	}
}
