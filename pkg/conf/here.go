package conf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// The files of an agent that awa-agent init --here has set up, relative to the directory of its configuration. Relative
// paths keep a moved or copied directory from using the files of the original.
const (
	HereDir      = "awa-data"
	HereKeyFile  = HereDir + "/cluster.key"
	HereLogFile  = HereDir + "/agent.log"
	HereLockFile = HereDir + "/agent.lock"
)

// ShowHereLog is the command that shows the end of HereLogFile.
const ShowHereLog = "tail -n 20 " + HereLogFile

// RemoveHere is the command that deletes all files of a stopped agent of the working directory.
const RemoveHere = "rm -r " + awa.ConfigName + " " + HereDir

// IsHere reports whether configFile is the configuration that awa-agent init --here wrote in the working directory. It
// doesn't read the file, so that a mistake in it never sends a command to another agent of this server.
func IsHere(configFile string) bool {
	return filepath.Clean(configFile) == awa.ConfigName && exists(HereDir)
}

// HasHere reports whether the working directory has an agent of its own.
func HasHere() bool {
	path, _, _ := ReadAgent("") // the path is set even if the file is broken
	return IsHere(path)
}

// HereNote returns the line that a command prints if it uses the agent of the working directory, although this server is
// set up for another cluster. Otherwise it returns "".
func HereNote() string { return hereNote(awa.ConfigFile, clientFile()) }

func hereNote(serverFiles ...string) string {
	if !slices.ContainsFunc(serverFiles, exists) || !HasHere() {
		return ""
	}
	return "Note: using this directory's agent. For the server's cluster, run cd / first.\n"
}

// StartHere returns the command that sets up and starts the agent of the working directory.
func StartHere() string { return Program("awa-agent") + " init --here" }

// NotRunningHere returns the sentence for a working directory whose agent doesn't answer at addr.
func NotRunningHere(addr string) string {
	return "the agent of this directory doesn't answer at " + addr + ". To start it, run: " + StartHere()
}

// Program returns the shell word that runs awa-agent or check_awa. If this program was called by a path outside PATH, as
// in a checkout or an unpacked archive, that is the path of the program beside it.
func Program(name string) string {
	dir, _ := filepath.Split(os.Args[0])
	isInPath := slices.Contains(filepath.SplitList(os.Getenv("PATH")), filepath.Clean(dir))
	if dir == "" || isInPath || !exists(dir+name) {
		return name
	}
	return words.ShellWord(dir + name)
}

// Pastable returns a command line with Program in place of a leading awa-agent or check_awa.
func Pastable(line string) string {
	name, _, _ := strings.Cut(line, " ")
	if name != "awa-agent" && name != "check_awa" {
		return line
	}
	return Program(name) + line[len(name):]
}

// CommandHere returns an advised command for the agent of the working directory, which has no journal and whose
// programs are often not in PATH.
func CommandHere(command string) string {
	if command == awa.ReadLog.Command {
		return ShowHereLog
	}
	return Pastable(command)
}
