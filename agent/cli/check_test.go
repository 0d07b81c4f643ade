package cli

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// stoppedServer changes to a directory with the configuration of an agent that doesn't run. It returns the directory,
// and a function that reads the configuration.
func stoppedServer(t *testing.T, checks string) (dir string, config func() string) {
	dir = t.TempDir()
	t.Chdir(dir)
	host, port, _ := net.SplitHostPort(testaid.FreeAddr(t))
	text := fmt.Sprintf(`{"my_name": "web1", "listen": %q, "my_port": %s, "checks": {%s}}`, host, port, checks)
	path := writeFile(t, dir, awa.ConfigName, text, 0o600)
	return dir, func() string {
		now, err := os.ReadFile(path)
		testaid.NoError(t, err)
		return string(now)
	}
}

func TestCheckAdd(t *testing.T) {
	for name, test := range map[string]struct {
		args          []string
		saved, result string
	}{
		"a command line": {[]string{"echo 'a,  b'"}, `"echo 'a,  b'"`, "ok: a,  b"},
		"flags after it": {[]string{"echo /et*", "--interval", "5m", "--timeout=2s", "--attempts", "1"},
			`{"command": "echo /et*", "interval": "5m", "timeout": "2s", "attempts": 1}`, "ok: /etc"},
		"arguments": {[]string{"--", "echo", "/et*", "--timeout", "", "--", "-h", "https://u:p@a.example/?b&c"},
			`{"args": ["echo", "/et*", "--timeout", "", "--", "-h", "https://u:p@a.example/?b&c"]}`,
			"ok: /et* --timeout  -- -h https://…@a.example/?…"},
		"days": {[]string{"true", "--interval", "1d", "--timeout", "0d24h"},
			`{"command": "true", "interval": "24h", "timeout": "24h"}`, "ok"},
		"it fails": {[]string{"sh -c 'echo full; exit 2'"}, `"sh -c 'echo full; exit 2'"`, "critical: full"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, config := stoppedServer(t, `"old": "true"`)
			want := strings.Replace(config(), `"old"`, `"a": `+test.saved+`, "old"`, 1)
			for _, did := range []string{"Added", "Replaced"} {
				code, out, errs := runCommand(t, dir, append([]string{"check", "add", "a"}, test.args...)...)
				isTold := strings.HasPrefix(out, did) && strings.HasSuffix(out, "next start.\nThe check a is "+test.result+"\n")
				if code != exitOK || !isTold || config() != want {
					t.Errorf("exit code %d with %q and %q, and the file is\n%s\nwant\n%s", code, out, errs, config(), want)
				}
			}
		})
	}
}

func TestCheck_refusalChangesNothing(t *testing.T) {
	dir, config := stoppedServer(t, `"b": "true", "wrong": 1, "curl geheim": ""`)
	writeFile(t, dir, "not ready", "#!/bin/sh\n", 0o644)
	writeFile(t, dir, "damaged", "\x7fELF\x00", 0o755)
	writeFile(t, dir, "tls.key", "-----BEGIN PRIVATE KEY-----\n", 0o600)
	writeFile(t, dir, "tls.der", "0\x82\x04", 0o600)
	writeFile(t, dir, "binary", "\x7fELF\x00", 0o600)
	before := config()
	for line, want := range map[string]string{ // commas separate the arguments
		"add,a,nosuch geheim":         "there is no program nosuch",
		"add,b,sh -c nosuch":          "not found",
		"add,a,DIR/damaged":           "exec format error",
		"add,a,--,DIR/not ready":      "run: chmod 755 'DIR/not ready'",
		"add,a,DIR/binary":            "run: chmod u+x DIR/binary",
		"add,a,DIR/tls.key":           "is not executable: check that it is a program",
		"add,a,DIR/tls.der":           "is not executable: check that it is a program",
		"add,a,true | geheim":         "sh -c",
		"add,a,echo,geheim":           quoteCommand,
		"add,a,curl,-u,geheim":        quoteCommand,
		"add,a,":                      "name a program",
		"add,a b,true":                "name it with",
		"add,a,echo \xff":             "not UTF-8",
		"add,a,true,--attempts,0":     "set attempts",
		"add,a,true,--interval,5":     "set interval",
		"add,a,true,--timeout,2m":     "set timeout",
		"remove,a":                    `web1 has no check "a": it has b and wrong.`,
		"remove,b,--config,DIR/other": "can't be read",
	} {
		code, out, errs := runCommand(t, dir, strings.Split("check,"+line, ",")...)
		if code == exitOK || out != "" || !strings.Contains(errs, want) || strings.Contains(errs, "geheim") {
			t.Errorf("%s: exit code %d with %q and %q, want %q", line, code, out, errs, want)
		}
	}
	testaid.NoError(t, os.Chmod(filepath.Join(dir, awa.ConfigName), 0o666))
	if _, _, errs := runCommand(t, dir, "check", "add", "a", "true"); !strings.Contains(errs, "chmod go-w") {
		t.Errorf("with a file that all can change, the error is %q", errs)
	}
	if after := config(); after != before {
		t.Errorf("the file is %s, want %s", after, before)
	}
}

func TestCheckAdd_limit(t *testing.T) {
	var all []string
	for i := range awa.MaxChecks {
		all = append(all, fmt.Sprintf(`"c%d": "true"`, i))
	}
	dir, _ := stoppedServer(t, strings.Join(all, ", "))
	for name, want := range map[string]int{"c0": exitOK, "more": exitFailure} {
		if code, out, errs := runCommand(t, dir, "check", "add", name, "false"); code != want {
			t.Errorf("%s: exit code %d with %q and %q, want %d", name, code, out, errs, want)
		}
	}
}

func TestCheckAdd_hidesTheFile(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	path := filepath.Join(dir, awa.ConfigName)
	for program, wantHidden := range map[string]bool{"true": true, "nosuch": false} {
		testaid.NoError(t, os.Chmod(path, 0o644))
		runCommand(t, dir, "check", "add", "a", program)
		info, err := os.Stat(path)
		testaid.NoError(t, err)
		if isHidden := info.Mode()&0o004 == 0; isHidden != wantHidden {
			t.Errorf("%s: the mode is %v", program, info.Mode())
		}
	}
}

func TestCheckAdd_noteOnSubstitution(t *testing.T) {
	dir, _ := stoppedServer(t, "")
	for line, want := range map[string]bool{
		`expr "$(hostname)" != web2`:    true,
		`echo $(hostname)`:              true,
		"echo `hostname`":               true,
		"echo \"`hostname`\"":           true,
		`echo "it's ${HOME}" b`:         true,
		`echo -c $_a`:                   true,
		"echo '$HOME `a`' # $HOME":      false,
		`echo \$HOME "^a$" 5$`:          false,
		`sh -c "echo $HOME"`:            false,
		`env A=1 /bin/sh -ec "echo $A"`: false,
	} {
		code, _, errs := runCommand(t, dir, "check", "add", "a", line)
		if code != exitOK || strings.Contains(errs, "sh -c") != want {
			t.Errorf("%s: exit code %d with %q, want a note: %v", line, code, errs, want)
		}
	}
}

func TestCheckAdd_refusesToFindItsOwnShell(t *testing.T) {
	testaid.Tool(t, "pgrep")
	const command = `use pgrep -f "[w]orker"` + "\n"
	for line, remedy := range map[string]string{ // commas separate the arguments
		"--,timeout,5,pgrep,-f,worker":            command,
		"sh -c 'timeout 5 pgrep -f worker'":       command,
		"--,timeout,5,pgrep,-f,worker|queue":      "use a pattern",
		"--,sh,-c,[ $(ps ax|grep -c x) -gt 1 ]":   "lower it by 1",
		`test -n "$(pgrep -f worker)"`:            "no shell expands",
		"--,timeout,5,pgrep,-f,[w]orker":          "",
		"--,timeout,5,pgrep,-u,4242,-f,worker":    "",
		"--,sh,-c,pgrep -f worker || echo worker": "",
		"--,pgrep,-f,worker":                      "",
	} {
		dir, _ := stoppedServer(t, "")
		code, _, errs := runCommand(t, dir, strings.Split("check,add,a,"+line, ",")...)
		saved, err := os.ReadFile(filepath.Join(dir, awa.ConfigName))
		testaid.NoError(t, err)
		isFine := remedy == ""
		if (code == exitOK) != isFine || strings.Contains(string(saved), "pgrep") != isFine || !strings.Contains(errs, remedy) {
			t.Errorf("%s: exit code %d with %q, want %q. The file has %s", line, code, errs, remedy, saved)
		}
	}
}
