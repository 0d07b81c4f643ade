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

// refuseWebsite returns an error if a command line gives a website to node add. A node with the URL's host would stay
// online while the site fails, so the error has the command for a local check. typed has the arguments with their secrets.
func refuseWebsite(line *kong.Context, typed []string) error {
	add, isAdd := line.Selected().Target.Addr().Interface().(*nodeAddCmd)
	if !isAdd || !(webURL.MatchString(add.Name) || webURL.MatchString(add.Host)) {
		return nil
	}
	url := typed[slices.IndexFunc(typed, webURL.MatchString)]
	name := add.Name
	if !checks.IsName(name) {
		name = "website"
	}
	note := ""
	if credentials.MatchString(url) { // errors end up in logs
		url = "URL"
		note = ", with your URL in quotes"
	}
	curl := []string{"curl", "-fsSL", "-o", "/dev/null"}
	if strings.ContainsAny(url, "[]{}") {
		curl = append(curl, "--globoff")
	}
	command := "awa-agent check add " + addArguments(name, checks.Entry{Args: append(curl, url)})
	return usageError{fmt.Errorf("a node stays online while its website fails, so add a local check instead%s:\n%s",
		note, conf.Pastable(command))}
}
