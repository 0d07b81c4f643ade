//go:build system

package faults

import (
	"os"
	"path/filepath"
	"strings"

	"are-we-alive/test/support/testaid"
)

// mariaDBErrors selects a line for each counter of failed connections that is not 0. The host cache blocks an address
// after 100 failed handshakes.
const mariaDBErrors = `
	SELECT variable_name, variable_value FROM information_schema.global_status
		WHERE variable_name RLIKE '^(aborted_|connection_errors_)' AND variable_value > 0;
	SELECT 'failed handshakes in the host cache', ip, count_handshake_errors FROM performance_schema.host_cache
		WHERE count_handshake_errors > 0`

// startMariaDB starts a MariaDB with its built-in settings, and one user who has a password.
func startMariaDB(h *host) *service {
	t := h.t
	t.Helper()
	daemon := testaid.Tool(t, "mariadbd")
	dir := t.TempDir()
	socket := "--socket=" + filepath.Join(dir, "socket")
	common := []string{"--no-defaults", "--user=root", "--datadir=" + filepath.Join(dir, "data")}
	// MariaDB logs a warning for a client whose address has no name.
	h.writeEtc("hosts", "127.0.0.1 localhost\n"+natAddr+" gateway.awa.test\n")
	h.mustRun("mariadb-install-db", append(common, "--force", "--skip-test-db")...)
	setup := filepath.Join(dir, "setup.sql")
	testaid.NoError(t, os.WriteFile(setup, []byte("CREATE USER operator IDENTIFIED BY 'secret';\n"), 0o600))

	const ready = "Version: "
	s := &service{host: h, port: "3306"}
	// The performance schema only makes the host cache visible.
	s.start(h.command(daemon, append(common, socket, "--init-file="+setup, "--performance-schema")...), ready)
	s.login = func(from *host) error {
		_, err := from.run("mariadb", "--no-defaults", "--connect-timeout=10", "--host="+h.addr,
			"--user=operator", "--password=secret", "--execute=SELECT 1")
		return err
	}
	s.complaints = func() []string {
		counters := h.mustRun("mariadb", "--no-defaults", socket, "--skip-column-names", "--execute="+mariaDBErrors)
		return append(strings.FieldsFunc(counters, func(r rune) bool { return r == '\n' }), s.linesAfter(ready)...)
	}
	return s
}
