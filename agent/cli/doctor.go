package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/words"
)

// doctorCmd is awa-agent doctor.
type doctorCmd struct {
	Config string `placeholder:"FILE" help:"Check only this configuration, before an agent uses it."`
	Notify bool   `help:"Send a test message through on_event and the URLs of notify, and call heartbeat_url."`
}

// Help returns the long description for --help.
func (c *doctorCmd) Help() string {
	return "Checks the configuration, key, disk, agent, port and clock, and whether the other agents reach this " +
		"server. It runs the service's local checks, changes nothing else, also works while the agent is stopped, and " +
		"takes at most 5 s without --notify. Run it as root to see everything. The exit code is 1 if there is a fault."
}

// Run examines the server and prints the findings.
func (c *doctorCmd) Run(ctx context.Context, std term.Streams) error {
	report := doctor.Examine(ctx, doctor.Options{ConfigFile: c.Config, Notify: c.Notify})
	found := report.Findings
	if _, err := io.WriteString(std.Out, findingsText(found, false)); err != nil { // first, because a service can be slow
		return err
	}
	answers := <-report.TestMessages
	if _, err := io.WriteString(std.Out, findingsText(answers, report.KeyDenied)); err != nil {
		return err
	}
	found = append(found, answers...)
	faults := len(slices.DeleteFunc(found, func(f doctor.Finding) bool { return !f.Fault }))
	switch {
	case faults == 1:
		return errors.New("1 fault was found")
	case faults > 1:
		return fmt.Errorf("%d faults were found: fix the first one, then run this again", faults)
	}
	return nil
}

// findingsText formats findings, each fault with its remedy. It does not wrap commands, so that they can be pasted. It
// escapes all text, which may come from other programs, and uses only ASCII unless the locale has UTF-8.
func findingsText(found []doctor.Finding, keyDenied bool) string {
	locale := strings.ToLower(cmp.Or(os.Getenv("LC_ALL"), os.Getenv("LC_CTYPE"), os.Getenv("LANG")))
	plain := !strings.Contains(locale, "utf-8") && !strings.Contains(locale, "utf8")
	fine, warning, fault, indent := "✓ ", "! ", "✗ ", "  "
	if plain {
		fine, warning, fault, indent = "ok   ", "WARN ", "FAIL ", "     "
	}
	var lines []string
	for _, f := range found {
		mark := fine
		if f.Fault {
			mark = fault
		} else if f.Warning {
			mark = warning
		}
		lines = append(lines, words.Paragraph(mark, indent, f.Text)...)
		for _, line := range f.Output {
			lines = append(lines, indent+"| "+line)
		}
		if len(f.Commands) > 0 {
			lines = append(lines, words.Paragraph(indent, indent, f.Remedy+":")...)
		} else if f.Remedy != "" {
			lines = append(lines, words.Paragraph(indent, indent, f.Remedy+".")...)
		}
		for _, line := range f.Commands {
			lines = append(lines, indent+"  "+advised(line))
		}
	}
	if keyDenied {
		lines = append(lines, "This user can't read the key, so the other agents were not asked. Root can:",
			"    sudo awa-agent doctor")
	}
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(term.Printable(line) + "\n")
	}
	if plain {
		ascii := strings.ReplaceAll(text.String(), "…", "...") // in place of the secrets of a URL
		return regexp.MustCompile(`[^[:ascii:]]`).ReplaceAllString(ascii, "?")
	}
	return text.String()
}
