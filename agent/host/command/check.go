package command

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// Fault explains why a program can't or must not be run, and how to fix that.
type Fault struct {
	Cause string
	// Remedy is a command, and On is its last argument. If On is "", Remedy is advice in prose.
	Remedy, On string
}

// Error implements error.
func (f *Fault) Error() string { return strings.TrimSpace(f.Cause + ": " + f.Remedy + " " + f.On) }

// CheckAs returns an error if user uid can't or must not run program: it is missing, the system can't run it, or a user
// other than root and uid could change it.
func CheckAs(program string, uid int) error {
	if err := checkFile(program, uid); err != nil {
		return err
	}
	return checkScript(program)
}

// CheckAsShell is like CheckAs, but accepts a script without #!, which a shell runs by itself. It reports whether
// program is such a script.
func CheckAsShell(program string, uid int) (needsShell bool, err error) {
	if err := checkFile(program, uid); err != nil {
		return false, err
	}
	line, err := firstLine(program)
	if err == nil && isPlainText(line) {
		return true, nil
	}
	return false, checkScript(program)
}

// checkFile returns an error unless program is an executable file that only root and uid can change.
func checkFile(program string, uid int) error {
	if !filepath.IsAbs(program) {
		return &Fault{program + " is not an absolute path", "name the program with its directory, without arguments", ""}
	}
	info, err := os.Stat(program)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Fault{"there is no " + program, "correct its name, or install the program", ""}
	case errors.Is(err, fs.ErrPermission):
		return &Fault{"the agent's user may not enter the directory of " + program, "install the program in /usr/local/bin", ""}
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return &Fault{program + " is not a program but a directory or a device", "correct its name", ""}
	case info.Mode().Perm()&0o111 == 0, uid == os.Geteuid() && syscall.Access(program, 1) != nil: // X_OK
		return &Fault{program + " is not executable", "chmod 755", program}
	}
	return CheckOwners(program, uid)
}

// CheckOwners fails if a user other than root and uid can change file, or a directory or link in its path. Sticky
// directories such as /tmp are safe, because users can't replace each other's files in them.
func CheckOwners(file string, uid int) error {
	at, rest := "/", strings.Split(file, "/")
	for links := 0; len(rest) > 0; {
		path := filepath.Join(at, rest[0])
		rest = rest[1:]
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		stat := info.Sys().(*syscall.Stat_t)
		link := info.Mode()&fs.ModeSymlink != 0
		switch {
		case stat.Uid != 0 && int(stat.Uid) != uid:
			return &Fault{fmt.Sprintf("%s belongs to another user (uid %d), who could change it", path, stat.Uid), "chown root", path}
		case !link && info.Mode().Perm()&0o022 != 0 && info.Mode()&fs.ModeSticky == 0:
			return &Fault{fmt.Sprintf("other users may change %s (mode %04o)", path, info.Mode().Perm()), "chmod go-w", path}
		case !link:
			at = path
			continue
		}
		target, err := os.Readlink(path)
		if links++; err != nil || links > 40 {
			return fmt.Errorf("%s leads nowhere: %w", path, errors.Join(err, syscall.ELOOP))
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return nil
}

// checkScript returns why the system can't run a script: it has no #!, or its interpreter is missing.
func checkScript(program string) error {
	line, err := firstLine(program)
	if err != nil {
		return nil // a program need not be readable
	}
	script, found := strings.CutPrefix(line, "#!")
	words := strings.Fields(script)
	switch {
	case !found && !isPlainText(line):
		return nil // machine code
	case !found:
		return &Fault{program + " does not start with #!, so it can't run: add its interpreter, such as #!/bin/sh",
			"sed -i '1i #!/bin/sh'", program}
	case strings.HasSuffix(line, "\r\n"):
		return &Fault{program + " has Windows line ends, so the system can't find its interpreter", `sed -i 's/\r$//'`, program}
	case len(words) == 0:
		return &Fault{program + " names no interpreter behind #!", "sed -i '1s|.*|#!/bin/sh|'", program}
	}
	missing := words[0]
	if _, err := os.Stat(missing); !errors.Is(err, fs.ErrNotExist) {
		if filepath.Base(missing) != "env" || len(words) < 2 || strings.ContainsAny(words[1], "-=") {
			return nil
		}
		missing = words[1]
		if _, found := Find(missing); found {
			return nil
		}
	}
	return &Fault{program + " needs " + missing + ", which is not installed", Installer(), filepath.Base(missing)}
}

// firstLine returns the start of a file's first line, with its line end.
func firstLine(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	line, err := bufio.NewReader(io.LimitReader(f, 256)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		return line, nil
	}
	return line, err
}

// isPlainText reports whether a program's first line is neither a #! line nor machine code.
func isPlainText(line string) bool {
	isBinary := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) }
	return !strings.HasPrefix(line, "#!") && !strings.ContainsFunc(line, isBinary)
}

// Installer returns the command that installs a package on this server.
func Installer() string {
	if _, err := os.Stat("/usr/bin/dnf"); err == nil {
		return "dnf install"
	}
	return "apt install"
}

// Quote quotes s for a shell, if necessary.
func Quote(s string) string {
	if regexp.MustCompile(`^[\w/.:@%+-][\w/.:@%+,=-]*$`).MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
