package server

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// docs/http-api.md must match the routes, error codes and limits in the code.
func TestDocument_http(t *testing.T) {
	read := func(path string) string {
		t.Helper()
		b, err := os.ReadFile(path)
		testaid.NoError(t, err)
		return string(b)
	}
	document := read("../../../docs/http-api.md")
	mustContain := func(want string) {
		t.Helper()
		if !strings.Contains(document, want) {
			t.Errorf("docs/http-api.md does not say %q", want)
		}
	}
	_, among, _ := strings.Cut(document, "\n## Calls of agents among themselves\n")
	for _, r := range routes() {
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
	for _, m := range codes.FindAllStringSubmatch(read("../../awa/errors.go")+read("../internal/wire/wire.go"), -1) {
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
	row("a request's head", maxHeader, " bytes")
	row("a request's body", maxBody, " bytes")
	row("a handshake, and a whole request", readTimeout)
	row("the time between two requests of a connection", idleTimeout)
	row("the same with the cluster's key, or in a cluster without a key", memberIdleTimeout)
	row("connections that have shown no key yet", all[stranger])
	row("connections with a check key", all[awa.RoleCheck])
	row("connections with the cluster's key", all[awa.RoleMember])
	row("a reader who reads nothing", writeTimeout)
	row("connections to the `--web` port", maxWebConns)
	mustContain(fmt.Sprintf("at most %d of them, within `within_ms` and at most %v", maxProbe, probeTimeout))
	mustContain(fmt.Sprintf("The body has at most %d bytes of data.", awa.MaxData))
	mustContain(fmt.Sprintf("An answer holds at most %d;", maxEvents))
}
