package main

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// serveKeys is like serve, for an agent that has keys.
func serveKeys(t *testing.T, agent statusAgent, keys ...trust.Key) string {
	t.Helper()
	ring, err := trust.NewAgent(keys, strings.Repeat("ab", 16), "n1")
	testaid.NoError(t, err)
	log := slog.New(slog.DiscardHandler)
	return testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: log, Secure: ring.Listener,
		Role: ring.RoleOf}))
}

// writeFile writes a file into a directory and returns its path.
func writeFile(t *testing.T, dir, name, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, name)
	testaid.NoError(t, errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chmod(path, mode)))
	return path
}

// TestProcess_key covers right, wrong and missing keys on both sides, and bad key files.
func TestProcess_key(t *testing.T) {
	key, other, dir := trust.NewKey(), trust.NewKey(), t.TempDir()
	addr := serveKeys(t, statusAgent{st: cluster(3)}, key)
	third, others := serveKeys(t, statusAgent{st: cluster(3)}, key), serveKeys(t, statusAgent{st: cluster(3)}, other)
	plain, closed := serve(t, statusAgent{st: cluster(3)}), "127.0.0.1:1"
	writeFile(t, dir, "check", key.Check().FileText(), 0o600)
	writeFile(t, dir, "cluster", key.FileText(), 0o400)
	writeFile(t, dir, "other", other.Check().FileText(), 0o600)
	writeFile(t, dir, "both", other.Check().FileText(key.Check()), 0o600)
	writeFile(t, dir, "empty", "", 0o600)
	writeFile(t, dir, "open", key.FileText(), 0o644)
	writeFile(t, dir, "mixed", key.FileText()+key.Check().Line(), 0o600)
	writeFile(t, dir, "nonsense", "hello\n", 0o600)
	for name, test := range map[string]struct {
		args string
		code int
		out  string // how stdout begins, with DIR for the directory
	}{
		"check key":   {"-k DIR/check -H " + addr, 0, "AWA OK - 3 nodes online |"},
		"cluster key": {"--key-file=DIR/cluster -H " + addr, 0, "AWA OK - 3 nodes online |"},
		"no key": {args: "--key-file= -H " + addr, code: 3, out: "AWA UNKNOWN - no agent answers without a key: run " +
			"awa-agent key new-check check.key on a server, and copy the file to /etc/are-we-alive/check.key "},
		"no key, for two agents": {args: "--key-file= -H " + addr + " -H " + third, code: 3,
			out: "AWA UNKNOWN - no agent answers without a key: "},
		"no key, and a state": {args: "--no-answer-state critical --key-file= -H " + addr, code: 2,
			out: "AWA CRITICAL - no agent answers without a key: "},
		"no key, and nobody": {args: "--key-file= -H " + addr + " -H " + closed, code: 2, out: "AWA CRITICAL - " +
			noStatus + addr + ": tls: "},
		"another key": {args: "-k DIR/other -H " + addr, code: 3, out: "AWA UNKNOWN - no agent accepts the key: " + addr +
			": tls: the agent there has another key ("},
		"a key it does not accept": {args: "-k DIR/both -H " + addr, code: 3, out: "AWA UNKNOWN - no agent " +
			"accepts the key: " + addr + ": tls: it does not accept the key of its caller ("},
		"two of another key": {args: "-k DIR/other -H " + addr + " -H " + third, code: 3, out: "AWA UNKNOWN - no agent " +
			"accepts the key: " + addr + ": tls: the agent there has another key "},
		"another key, and a state": {args: "--no-answer-state critical -k DIR/other -H " + addr, code: 2,
			out: "AWA CRITICAL - no agent accepts the key: "},
		"another key, and ok": {args: "--no-answer-state ok -k DIR/other -H " + addr, code: 0,
			out: "AWA OK - no agent accepts the key: "},
		"another key, and the state of another case": {args: "--timeout-state ok -k DIR/other -H " + addr, code: 3,
			out: "AWA UNKNOWN - no agent accepts the key: "},
		"another key, and nobody": {args: "-k DIR/other -H " + addr + " -H " + closed, code: 2, out: "AWA CRITICAL - " +
			noStatus + addr + ": tls: the agent there has another key "},
		"nobody, and another key": {args: "--no-answer-state warning -k DIR/both -H " + closed + " -H " + addr, code: 1,
			out: "AWA WARNING - " + noStatus + closed + " refuses connections, "},
		"another key, and a good one": {"-k DIR/other -H " + addr + " -H " + others, 0, "AWA OK - 3 nodes online"},
		"another key, as JSON": {args: "-o json -k DIR/other -H " + addr, code: 3,
			out: `{"state":3,"text":"no agent accepts the key: ` + addr + `: tls: the agent there has another key `},
		"an agent without a key":  {"-k DIR/check -H " + plain, 2, "AWA CRITICAL - " + noStatus + plain + ": tls: "},
		"the second agent has it": {"-k DIR/check -H " + plain + " -H " + addr, 0, "AWA OK - 3 nodes online |"},
		"neither has one":         {"--key-file= -H " + plain, 0, "AWA OK - 3 nodes online |"},
		"no such file": {args: "-k DIR/none -H " + addr, code: 3, out: "AWA UNKNOWN - key file DIR/none: file does not " +
			"exist: derive a check key on a server (awa-agent key new-check) and copy it here\n"},
		"a directory":   {"-k DIR -H " + addr, 3, "AWA UNKNOWN - key file DIR is a directory: name a file in it"},
		"an empty file": {"-k DIR/empty -H " + addr, 3, "AWA UNKNOWN - key file DIR/empty: it has no key: "},
		"a file that others read": {args: "-k DIR/open -H " + addr, code: 3, out: "AWA UNKNOWN - key file DIR/open: " +
			"other users can read it (mode 0644): run chmod 600 on it"},
		"two kinds of keys": {args: "-k DIR/mixed -H " + addr, code: 3, out: "AWA UNKNOWN - key file DIR/mixed, line 6: " +
			"this is a check key, and the first in the file is a member key"},
		"no key in it": {args: "-k DIR/nonsense -H " + addr, code: 3, out: "AWA UNKNOWN - key file DIR/nonsense, " +
			"line 1: it does not start with awa1"},
		"no value": {"-k", 3, "AWA UNKNOWN - --key-file: its value is missing"},
		"a bad file, and -o json": {"-o json -k DIR/none", 3,
			`{"state":3,"text":"key file DIR/none: file does not exist: `},
		"a bad file, for Telegraf":   {"-o influx -k DIR/none", 3, `awa_cluster state=3i,error="key file DIR/none: `},
		"a bad file, and bad usage":  {"-k DIR/none -c x", 3, "AWA UNKNOWN - bad -c: x is not a range"},
		"a bad file does not matter": {"-k DIR/none -V", 3, "check_awa v"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := command(t, strings.Fields(strings.ReplaceAll(test.args, "DIR", dir))...)
			var out, errs bytes.Buffer
			cmd.Stdout, cmd.Stderr = &out, &errs
			code := exitCode(t, cmd.Run())
			got := strings.ReplaceAll(out.String(), dir, "DIR")
			if code != test.code || !strings.HasPrefix(got, test.out) || (errs.Len() > 0) != (name == "a bad file, for Telegraf") {
				t.Errorf("exit code %d, want %d, with\n%s%swant\n%s", code, test.code, got, &errs, test.out)
			}
			if code == 3 && strings.HasPrefix(got, "AWA") && strings.Count(got, "\n") != 1 {
				t.Errorf("it is not one line:\n%s", got)
			}
		})
	}
}

// check_awa must not read the system's certificate store. Here the store is a named pipe, so opening it would block.
func TestProcess_key_alone(t *testing.T) {
	key, dir := trust.NewKey(), t.TempDir()
	addr := serveKeys(t, statusAgent{st: cluster(3)}, key)
	pipe := filepath.Join(dir, "pipe")
	testaid.NoError(t, syscall.Mkfifo(pipe, 0o600))
	cmd := command(t, "-t", "5", "-k", writeFile(t, dir, "key", key.Check().FileText(), 0o600), "-H", addr)
	cmd.Env = append(cmd.Env, "SSL_CERT_FILE="+pipe, "SSL_CERT_DIR="+dir)
	if out, err := cmd.Output(); err != nil || !strings.HasPrefix(string(out), "AWA OK") {
		t.Errorf("check_awa: %v, %q; want AWA OK", err, out)
	}
}
