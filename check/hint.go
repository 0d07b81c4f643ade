package main

import (
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// The words that are not host names when they stand alone, besides the names of the flags.
var (
	statusWords = []string{"status", "check", "health", "list", "ls", "nodes", "members"}
	agentWords  = []string{"init", "join", "run", "key", "node", "cluster", "changes", "events", "notify", "backup",
		"restore", "doctor", "recover", "import", "start", "stop", "restart", "logs"}
)

// withHint returns the text of a mistake on the command line, with the way to correct it.
func withHint(err error, args []string) string {
	if !parses(args) {
		if hint := hintFor(args); hint != "" {
			return err.Error() + ". " + hint
		}
	}
	return err.Error() + " (see check_awa --help)"
}

// hintFor returns the sentence with the command that args probably mean, or "". check_awa has only flags, so a bare word
// is the name of a flag, a command of another program, or a host.
func hintFor(args []string) string {
	if len(args) > 0 && slices.Contains(agentWords, args[0]) {
		return "For the commands of the agent, run: " + conf.Pastable("awa-agent --help")
	}
	var meant, selecting []string // selecting has --node where meant has -H for a bare host
	areNames := true
	add := func(arg string) {
		meant = append(meant, arg)
		selecting = append(selecting, arg)
	}
	for _, arg := range args {
		switch {
		case words.ShellWord(arg) != arg: // a plugin line can't have quotes
			return ""
		case arg == "--json":
			add("-o")
			add("json")
		case strings.HasPrefix(arg, "-") || parses(meant, arg):
			add(arg)
		case slices.Contains(statusWords, arg):
			continue
		case parses(meant, "--"+arg):
			add("--" + arg)
		case isHost(arg):
			meant = append(meant, "-H", arg)
			selecting = append(selecting, "--node", arg)
			areNames = areNames && isName(arg)
		default:
			return ""
		}
	}
	if !parses(meant) {
		return ""
	}
	if areNames && !slices.Equal(meant, selecting) {
		return "Did you mean " + commandLine(selecting) + " (check the node) or " + commandLine(meant) + " (ask its agent)?"
	}
	return "Did you mean: " + commandLine(meant)
}

func commandLine(args []string) string {
	return strings.Join(append([]string{conf.Program("check_awa")}, args...), " ")
}

// parses reports whether args and more are flags of check_awa. It doesn't validate their values.
func parses(args []string, more ...string) bool {
	_, err := newParser(new(flags)).Parse(slices.Concat(args, more))
	return err == nil
}

// isHost reports whether word is HOST[:PORT], and not the stray value of a flag, such as 5s.
func isHost(word string) bool {
	host, _, err := awa.ParseAddr(word, awa.DefaultPort)
	if err != nil {
		return false
	}
	_, err = netip.ParseAddr(host)
	return err == nil || unicode.IsLetter(rune(host[0]))
}

// isName reports whether word looks like the name of a node, and not like an address.
func isName(word string) bool {
	_, err := netip.ParseAddr(word)
	return err != nil && awa.CheckName(word) == nil
}
