package checks

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/command"
)

// shell expands the patterns of a command line.
const shell = "/bin/sh"

// Program returns the path of the check's program. If user uid can't or must not run it, the error is usually a
// *command.Fault.
func (c Check) Program(uid int) (string, error) {
	if c.refusal != "" {
		return "", &command.Fault{Cause: c.refusal, Remedy: "correct it, or " + useShell}
	}
	path, found := command.Find(c.Args[0])
	switch {
	case !found && isShellWord(c.Args[0]):
		return "", &command.Fault{Cause: c.Args[0] + " is part of the shell and needs sh -c", Remedy: useShell}
	case !found:
		return "", &command.Fault{Cause: "there is no program " + c.Args[0], Remedy: "install it, or name it with " +
			"its directory"}
	}
	return path, command.CheckAs(path, uid)
}

// isShellWord reports whether name is a keyword or built-in command of sh that a command line can start with.
func isShellWord(name string) bool {
	const all = "! . : case cd command eval exec exit export for hash if read set source type ulimit umask until while"
	return slices.Contains(strings.Fields(all), name)
}

// arguments returns the command that runs the check, whose program is at path.
func (c Check) arguments(path string) []string {
	if c.patterns != "" {
		return []string{shell, "-c", `exec "$0"` + c.patterns, path}
	}
	return append([]string{path}, c.Args[1:]...)
}

// run makes one attempt.
func (c Check) run(ctx context.Context) awa.CheckResult {
	var lines []string
	path, err := c.Program(os.Geteuid())
	if err == nil {
		lines, err = command.Command{Args: c.arguments(path), Timeout: c.Timeout, Apart: true}.Run(ctx)
	}
	state, text := awa.CheckOK, ""
	if len(lines) > 0 {
		text, _, _ = strings.Cut(lines[0], "|")
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		state, text = stateOf(exit.ExitCode(), lines), cmp.Or(text, exit.Error())
	} else if err != nil {
		state, text = awa.CheckUnknown, awa.CleanText(err.Error())
	}
	text = strings.ToValidUTF8(text[:min(len(text), awa.MaxCheckText)], "")
	return awa.CheckResult{Name: c.Name, State: state, Text: strings.Trim(text, " ;")}
}

// stateOf maps a nonzero exit code to a state. 3 is UNKNOWN only if the output contains UNKNOWN or a usage line, as a
// plugin's does. For systemctl and init scripts, 3 means that a service is not running.
func stateOf(code int, lines []string) awa.CheckState {
	unsure := func(line string) bool { return strings.Contains(line, "UNKNOWN") || strings.HasPrefix(line, "Usage:") }
	switch {
	case code == 1:
		return awa.CheckWarning
	case code < 0, code == 3 && slices.ContainsFunc(lines, unsure):
		return awa.CheckUnknown
	}
	return awa.CheckCritical
}
