package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/checks"
	"are-we-alive/pkg/conf"
)

var (
	webURL = regexp.MustCompile(`(?i)^https?://`)
	// credentials matches a URL that has a login, or a parameter whose name suggests a secret.
	credentials = regexp.MustCompile(`(?i)://[^/]*@|[?&][^=&]*(key|token|secret|pass|auth|sig)[^=&]*=`)
)

// refuseWebsite returns an error if a command line gives a website as a node or as a program. A node with the URL's host
// would stay online while the site fails, so the error has the command for a local check. typed has the arguments with
// their secrets.
func refuseWebsite(line *kong.Context, typed []string) error {
	why := "a node stays online while its website fails, so add a local check instead"
	var name string
	var given []string
	var entry checks.Entry
	switch c := line.Selected().Target.Addr().Interface().(type) {
	case *nodeAddCmd:
		name = c.Name
		given = []string{c.Name, c.Host}
	case *nodeSetCmd:
		name = c.Nodes[0]
		given = []string{c.Host}
	case *checkAddCmd:
		why = "a URL is not a program, so check it with curl instead"
		name = c.Name
		given = c.Command[:1]
		entry = c.settings()
	}
	if !slices.ContainsFunc(given, webURL.MatchString) {
		return nil
	}
	url := firstURL(typed)
	if !checks.IsName(name) {
		name = "website"
	}
	note := ""
	if url == "" || credentials.MatchString(url) || printable(url) != url { // errors end up in logs, with escapes
		url = "URL"
		note = ", with your URL in quotes"
	}
	curl := []string{"curl", "-fsSL", "-o", "/dev/null"}
	if strings.ContainsAny(url, "[]{}") {
		curl = append(curl, "--globoff")
	}
	entry.Args = append(curl, url)
	return usageError{fmt.Errorf("%s%s:\n%s", why, note, conf.Pastable("awa-agent check add "+addArguments(name, entry)))}
}

// firstURL returns the first website among the arguments and the flags' values, or "".
func firstURL(args []string) string {
	for i := range args {
		if _, value := flagAndValue(args, i); webURL.MatchString(value) {
			return value
		}
	}
	return ""
}
