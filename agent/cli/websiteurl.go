package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/checks"
	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

var webURL = regexp.MustCompile(`(?i)^https?://`)

// takeWebsiteURL gives node add and node set the URL of a website as it was typed, because line has only what
// withoutSecretURLs has left of it. It returns an error for a URL with a secret, or in place of a name or a program.
func takeWebsiteURL(line *kong.Context, typed []string) error {
	switch c := commandOf(line).(type) {
	case *nodeAddCmd:
		whole := parsedWithSecrets(c, typed)
		if webURL.MatchString(whole.Name) {
			return refuseAsName(whole.Name)
		}
		return takeURL(&c.Host, c.Name, whole.Host)
	case *nodeSetCmd:
		return takeURL(&c.Host, c.Nodes[0], parsedWithSecrets(c, typed).Host)
	case *checkAddCmd:
		if webURL.MatchString(c.Command[0]) {
			return refuseAsProgram(c.Name, parsedWithSecrets(c, typed).Command[0], c.settings())
		}
	}
	return nil
}

func commandOf(line *kong.Context) any { return line.Selected().Target.Addr().Interface() }

// parsedWithSecrets parses the command again from the arguments as they were typed, in which URLs still have their
// secrets. Nothing in the result may be printed unchecked.
func parsedWithSecrets[Command any](command *Command, typed []string) *Command {
	line, err := newParser().Parse(typed)
	if err != nil { // the same line without its secrets was valid
		return command
	}
	return commandOf(line).(*Command)
}

// takeURL sets host to typed, if that is the URL of a website.
func takeURL(host *string, name, typed string) error {
	if !webURL.MatchString(typed) {
		return nil
	}
	if hasSecret(typed) {
		return refuseSecret(name)
	}
	*host = typed
	return nil
}

func hasSecret(url string) bool {
	_, _, err := awa.Website{URL: url}.Target()
	return errors.Is(err, awa.ErrSecretInURL)
}

// placeholderURL replaces a URL that can't be printed, and placeholderNote explains it.
const (
	placeholderURL  = "URL"
	placeholderNote = ", with your URL in quotes"
)

// defaultWebsiteName is the name in advised commands if the typed one is not valid.
const defaultWebsiteName = "website"

func refuseSecret(name string) error {
	return usageError{fmt.Errorf("%w, so add a local check instead%s:\n%s", awa.ErrSecretInURL, placeholderNote,
		curlCheckCommand(name, placeholderURL, checks.Entry{}))}
}

func refuseAsName(url string) error {
	if hasSecret(url) {
		return refuseSecret(defaultWebsiteName)
	}
	return usageError{fmt.Errorf("a website needs a name before its URL: run %s", advised("awa-agent node add NAME URL"))}
}

// refuseAsProgram returns the error for check add NAME URL. entry has the settings of that command.
func refuseAsProgram(name, url string, entry checks.Entry) error {
	const notProgram = "a URL is not a program"
	if hasSecret(url) || term.Printable(url) != url { // errors end up in logs, with escapes
		return usageError{fmt.Errorf("%s, so check it with curl instead%s:\n%s", notProgram, placeholderNote,
			curlCheckCommand(name, placeholderURL, entry))}
	}
	node := name
	if awa.CheckName(node) != nil {
		node = defaultWebsiteName
	}
	return usageError{fmt.Errorf("%s. Add the website as a node, so that several servers watch it:\n%s\n"+
		"If it needs a login, headers or a proxy, check it from this server with curl:\n%s", notProgram,
		conf.Pastable("awa-agent node add "+node+" "+words.ShellWord(url)), curlCheckCommand(name, url, entry))}
}

// curlCheckCommand returns the command that adds a local check of a URL, with the settings of entry.
func curlCheckCommand(name, url string, entry checks.Entry) string {
	if !checks.IsName(name) {
		name = defaultWebsiteName
	}
	curl := []string{"curl", "-fsSL", "-m", curlLimit(entry), "-o", "/dev/null"}
	if strings.ContainsAny(url, "[]{}") {
		curl = append(curl, "--globoff")
	}
	entry.Args = append(curl, url)
	return conf.Pastable("awa-agent check add " + addArguments(name, entry))
}

// curlLimit returns the seconds after which curl must give up, for a check with the settings of entry. That is before the
// check's timeout, which would make a hung website only UNKNOWN.
func curlLimit(entry checks.Entry) string {
	timeout := checks.DefaultTimeout
	settings := checks.Entry{Args: []string{"curl"}, Interval: entry.Interval, Timeout: entry.Timeout}
	if c, err := settings.Check(defaultWebsiteName); err == nil {
		timeout = c.Timeout
	}
	limit := (timeout * 5 / 6).Truncate(10 * time.Millisecond)
	return fmt.Sprint(float64(limit.Milliseconds()) / 1000)
}
