package server

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// docs/reference/http-api.md must match the routes, error codes and limits in the code. The calls that only agents
// make are in docs/dev/rules.md.
func TestDocument_http(t *testing.T) {
	read := func(path string) string {
		t.Helper()
		b, err := os.ReadFile(path)
		testaid.NoError(t, err)
		return string(b)
	}
	document := read("../../docs/reference/http-api.md")
	mustContain := func(want string) {
		t.Helper()
		if !strings.Contains(document, want) {
			t.Errorf("docs/reference/http-api.md does not say %q", want)
		}
	}
	_, among, _ := strings.Cut(read("../../docs/dev/rules.md"), "\n## Calls between agents\n")
	calls := slices.Concat(routes(), locatorRoutes(), meshRoutes(nil), recordRoutes(nil), channelTestRoutes(nil))
	for _, r := range append(calls, sharedRoute(nil)) {
		call := r.method + " " + r.path
		if r.role == awa.RoleMember && strings.Contains(among, "| `"+call+"` |") {
			continue
		}
		mustContain("\n## " + call + "\n\nRole " + string(r.role) + ".\n")
	}
	for _, path := range webPaths {
		mustContain("| `GET " + path + "` |")
	}
	codes := regexp.MustCompile(`Code\s+(?:awa\.)?Code = "(\w+)"|(?m)^\tErr\w+ Code = "(\w+)"|^\tCode\w+ +awa\.Code = "(\w+)"`)
	found := 0
	for _, m := range codes.FindAllStringSubmatch(read("../../pkg/awa/errors.go")+read("../../pkg/wire/wire.go"), -1) {
		code := awa.Code(strings.Join(m[1:], ""))
		status := statusOf(awa.Faultf(code, "x"))
		if status == 500 && code != wire.CodeInternal { // agents never send this code
			continue
		}
		found++
		mustContain(fmt.Sprintf("| `%s` | %d |", code, status))
	}
	if rows := len(regexp.MustCompile(`\| \d{3} \|`).FindAllString(document, -1)); found != rows {
		t.Errorf("the table of errors has %d rows, and there are %d codes", rows, found)
	}
	all := limitsFor(maxConns)
	row := func(what string, bound ...any) {
		t.Helper()
		mustContain("| " + what + " | " + fmt.Sprint(bound...) + " |")
	}
	row("the request line and headers", maxHeader, " bytes")
	row("a request's body", maxBody, " bytes")
	row("a handshake, and a whole request", readTimeout.Seconds(), " s")
	row("an idle connection", idleTimeout.Minutes(), " min")
	row("an idle connection with the cluster key, or in a cluster without a key", memberIdleTimeout.Minutes(), " min")
	row("connections that haven't shown a key yet", all[stranger])
	row("connections with a check key", all[awa.RoleCheck])
	row("connections with the cluster key", all[awa.RoleMember])
	row("a client that stops reading", writeTimeout.Seconds(), " s")
	row("connections to the `--web` port", maxWebConns)
	mustContain(fmt.Sprintf("at most %d of them, within `within_ms` and at most %v s", maxProbe, probeTimeout.Seconds()))
	mustContain(fmt.Sprintf("The body has at most %d bytes of data.", awa.MaxData))
	mustContain(fmt.Sprintf("An answer holds at most %d;", maxEvents))
}
