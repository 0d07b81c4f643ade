package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"are-we-alive/agent/admin/setup"
	"are-we-alive/agent/admin/system"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// synonym maps the words of other programs to one command of ours, or to a verb for the agent's process.
type synonym struct {
	words   string // separated by spaces
	purpose string
	command string
	verb    system.Verb
}

// synonyms are the words that users of Consul, Serf, docker and systemctl try. A subcommand without its group and a
// misspelled word need no row.
var synonyms = []synonym{
	{words: "status check health info ping check_awa", purpose: "see which nodes are alive", command: "check_awa"},
	{words: "watch top", purpose: "watch the nodes", command: "check_awa --watch"},
	{words: "version -v -version", purpose: "see the version", command: "awa-agent --version"},
	{words: "ls ps nodes members hosts peers show get inspect", command: "awa-agent node list"},
	{words: "ls show status channels", command: "awa-agent notify list"},
	{words: "ls show status checks", command: "awa-agent check list"},
	{words: "create register", command: "awa-agent node add"},
	{words: "update edit rename label tags", command: "awa-agent node set"},
	{words: "rm del delete deregister unregister leave force-leave", command: "awa-agent node remove"},
	{words: "create new set update edit", command: "awa-agent check add"},
	{words: "rm del delete", command: "awa-agent check remove"},
	{words: "maintenance silence mute downtime drain", command: "awa-agent node maintain"},
	{words: "keygen generate create", command: "awa-agent key new"},
	{words: "check derive", command: "awa-agent key new-check"},
	{words: "agent serve server daemon deamon", command: "awa-agent run"},
	{words: "setup install bootstrap", command: "awa-agent init"},
	{words: "validate configtest config debug diagnose", command: "awa-agent doctor"},
	{words: "snapshot save export dump", purpose: "see how to save the node list", command: "awa-agent backup --help"},
	{words: "history", command: "awa-agent events"},
	{words: "start up", purpose: "start the agent", verb: system.Start},
	{words: "stop down shutdown kill", purpose: "stop the agent", verb: system.Stop},
	{words: "restart", purpose: "restart the agent", verb: system.Restart},
	{words: "reload", purpose: "reload the agent", verb: system.Reload},
	{words: "logs log monitor", purpose: "read the agent's log", verb: system.ShowLog},
	{words: "uninstall deinstall purge clean cleanup teardown", verb: system.Remove},
}

// hint is the answer to a word that is not a command. Nothing runs its command.
type hint struct {
	typed   string // up to the unknown word
	purpose string // "" if the command speaks for itself
	command string // "" if purpose says why there is none
}

// Error implements error.
func (h hint) Error() string {
	text := fmt.Sprintf("%q is not a command. ", h.typed)
	switch {
	case h.command == "":
		return text + h.purpose
	case h.purpose == "":
		return text + "Did you mean: " + conf.Pastable(h.command)
	}
	return text + "To " + h.purpose + ", run: " + conf.Pastable(h.command)
}

// withFlagForWord returns args with the flag in place of the command help or version.
func withFlagForWord(root *kong.Node, args []string) []string {
	group, known := descend(root, args)
	if known == len(args) || group.Leaf() {
		return args
	}
	switch strings.ToLower(args[known]) {
	case "help":
		topic := args[known+1:]
		_, count := descend(group, topic)
		return slices.Concat(args[:known], topic[:count], []string{"--help"})
	case "version":
		return []string{"--version"}
	}
	return args
}

// withHint returns the error for a command line that the parser has refused with err.
func withHint(err error, root *kong.Node, args []string) error {
	if h, ok := hintFor(root, args); ok {
		return h
	}
	command, known := descend(root, args)
	switch path := command.FullPath(); {
	case command.Name == "check" && command.Parent == root:
		return hintForCheck(args[known:])
	case path == "awa-agent check add" && hasForeignFlag(command, args[known:]):
		return fmt.Errorf("check add doesn't know one of these flags: %s (see %s --help)", quoteCommand, path)
	}
	if flag := flagWithoutValue(command, args[known:]); flag != nil {
		err = fmt.Errorf("--%s needs a value: write --%[1]s=%s", flag.Name, placeholderOf(flag))
	}
	if instead := hintForFlag(command, args[known:]); instead != "" {
		return fmt.Errorf("%w: %s", err, instead)
	}
	return fmt.Errorf("%w (see %s)", err, helpCommand(root, args))
}

// hintForCheck returns the error for awa-agent check without a subcommand, which users try in place of check_awa.
func hintForCheck(args []string) error {
	h, hasNodes := hintForNodes("", "check_awa", args, nil)
	if !hasNodes {
		h = hint{purpose: "see which nodes are alive", command: "check_awa"}
	}
	return fmt.Errorf(`"check" needs add, list or remove. To %s, run: %s`, h.purpose, conf.Pastable(h.command))
}

// hintForFlag returns what a command has in place of a flag of other programs, or "".
func hintForFlag(command *kong.Node, args []string) string {
	hasJSON := func(f *kong.Flag) bool { return f.Name == "output" && slices.Contains(f.EnumSlice(), "json") }
	switch {
	case slices.Contains(args, "--json") && slices.ContainsFunc(command.Flags, hasJSON):
		return "use -o json"
	case !slices.Contains(args, "--dry-run"):
		return ""
	case command.Name == "import":
		return "leave out --yes to see a preview before anything changes"
	case command.Name == "drill" || command.Name == "test":
		return "to see the channels without a message, run awa-agent notify list"
	case command.Parent != nil && command.Parent.Name == "node":
		return "to see the nodes that a name or a label selects, use check_awa --node or --label"
	}
	return ""
}

// hasForeignFlag reports whether args have a flag that command lacks, and no --.
func hasForeignFlag(command *kong.Node, args []string) bool {
	isForeign := func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		isNamed := func(f *kong.Flag) bool { return "--"+f.Name == name }
		return strings.HasPrefix(arg, "-") && !slices.ContainsFunc(command.Flags, isNamed)
	}
	return !slices.Contains(args, "--") && slices.ContainsFunc(args, isForeign)
}

// flagWithoutValue returns the first flag of command in args that needs a value and has none, or nil.
func flagWithoutValue(command *kong.Node, args []string) *kong.Flag {
	for i, arg := range args {
		if arg == "--" {
			break
		}
		hasValue := i+1 < len(args) && (args[i+1] == stdioName || !strings.HasPrefix(args[i+1], "-"))
		for _, flag := range command.Flags {
			isNamed := arg == "--"+flag.Name || arg == "-"+string(flag.Short)
			if isNamed && !hasValue && !flag.IsBool() {
				return flag
			}
		}
	}
	return nil
}

// placeholderOf returns a flag's allowed values, or otherwise its placeholder in the help.
func placeholderOf(flag *kong.Flag) string {
	if flag.Enum != "" {
		return strings.Join(flag.EnumSlice(), "|")
	}
	return flag.FormatPlaceHolder()
}

// hintFor returns the hint for a command line, and whether it has an unknown word whose meaning can be guessed.
func hintFor(root *kong.Node, args []string) (hint, bool) {
	group, known := descend(root, args)
	if known == len(args) {
		return hint{}, false
	}
	meanings := meaningsIn(group, root)
	if group.Leaf() {
		return hintForNodes(strings.Join(args[:known+1], " "), group.FullPath(), args[known:], meanings)
	}
	word := strings.ToLower(args[known])
	rest := args[known+1:]
	h := hint{typed: strings.Join(args[:known+1], " ")}
	if group.Name == "notify" && strings.Contains(word, "://") {
		h.command = "awa-agent notify add URL"
		return h, true
	}
	meant, ok := guess(word, meanings)
	if !ok || !meant.fits(group) {
		return hint{}, false
	}
	if meant.verb != "" {
		h.purpose, h.command = control(meant, thisSetUp())
		return h, true
	}
	if forNodes, ok := hintForNodes(h.typed, meant.command, rest, meanings); ok {
		return forNodes, true
	}
	h.purpose = meant.purpose
	h.command = meant.command
	if h.purpose == "" {
		h.command = withArguments(meant.command, rest)
	}
	return h, true
}

// hintForNodes returns the hint for a command that shows all nodes, and whether args begin with names of nodes. A word
// that has a meaning, as in show nodes, is not a name.
func hintForNodes(typed, command string, args []string, meanings []synonym) (hint, bool) {
	if command != "check_awa" && command != "awa-agent node list" {
		return hint{}, false
	}
	var names []string
	for _, arg := range args {
		hasArg := func(m synonym) bool { return slices.Contains(strings.Fields(m.words), arg) }
		if slices.ContainsFunc(meanings, hasArg) || awa.CheckName(arg) != nil || setup.IsToken(arg) {
			break
		}
		names = append(names, arg)
	}
	h := hint{
		typed:   typed,
		purpose: "see " + strings.Join(names, ", "),
		command: "check_awa --node " + strings.Join(names, " --node "),
	}
	return h, len(names) > 0
}

// descend returns the command that the first words name, and the number of those words.
func descend(from *kong.Node, words []string) (command *kong.Node, count int) {
	for _, word := range words {
		i := slices.IndexFunc(from.Children, func(c *kong.Node) bool { return c.Name == word })
		if i < 0 {
			break
		}
		from = from.Children[i]
		count++
	}
	return from, count
}

// helpCommand returns the command that shows the help for the topic in words.
func helpCommand(group *kong.Node, words []string) string {
	topic, _ := descend(group, words)
	return topic.FullPath() + " --help"
}

// meaningsIn returns what a word after group can mean, the most likely first.
func meaningsIn(group, root *kong.Node) []synonym {
	all := slices.Concat(commandsOf(group.Children), synonyms, commandsOf(root.Children), commandsOf(root.Leaves(true)))
	fitting := slices.DeleteFunc(slices.Clone(all), func(s synonym) bool { return !s.fits(group) })
	return append(fitting, all...) // so that a known word is never taken for a typo
}

// fits reports whether s makes sense after group: key rm is not about a node, and node stop is not about this server.
func (s synonym) fits(group *kong.Node) bool {
	switch {
	case group.Parent == nil:
		return true
	case group.Name == "node" || group.Name == "cluster":
		return s.verb == ""
	}
	return strings.HasPrefix(s.command, group.FullPath()+" ")
}

// commandsOf returns each command that the help lists as a synonym of its own name.
func commandsOf(commands []*kong.Node) (all []synonym) {
	for _, c := range commands {
		if !c.Hidden {
			all = append(all, synonym{words: c.Name, command: c.FullPath()})
		}
	}
	return all
}

const (
	// minGuess is how many letters a word needs to be completed, and for each typo. Shorter words resemble too many.
	minGuess = 3
	maxTypos = 2
)

// guess returns the first meaning that has word, or else a word that begins with it, or else one of which it is a typo.
func guess(word string, meanings []synonym) (synonym, bool) {
	var known []string
	byWord := map[string]synonym{}
	for _, m := range meanings {
		for w := range strings.FieldsSeq(m.words) {
			if _, isTaken := byWord[w]; !isTaken {
				byWord[w] = m
				known = append(known, w)
			}
		}
	}
	if m, ok := byWord[word]; ok || len(word) < minGuess || word[0] == '-' {
		return m, ok
	}
	if i := slices.IndexFunc(known, func(w string) bool { return strings.HasPrefix(w, word) }); i >= 0 {
		return byWord[known[i]], true
	}
	for _, negation := range []string{"un", "de"} { // unmute is two typos from its opposite
		opposite, isNegated := strings.CutPrefix(word, negation)
		if isNegated {
			known = slices.DeleteFunc(known, func(w string) bool {
				return !strings.HasPrefix(w, negation) || byWord[w] == byWord[opposite]
			})
		}
	}
	m, ok := byWord[conf.NearestWithin(word, known, min(maxTypos, len(word)/minGuess))]
	return m, ok
}

// withArguments returns command with the rest of the typed line. If they don't fit together, or the rest may have a
// secret, it returns the command that shows the help.
func withArguments(command string, rest []string) string {
	path := strings.Fields(command)[1:]
	hasSecret := slices.ContainsFunc(rest, func(arg string) bool { return setup.IsToken(arg) || strings.Contains(arg, "://") })
	// The parser lets these two pass without nodes, because --label can select them.
	lacksNodes := len(rest) == 0 && slices.Contains([]string{"remove", "maintain"}, path[len(path)-1])
	if command == "awa-agent node maintain" {
		rest = withDuration(rest)
	}
	if hasSecret || lacksNodes || !isCommandLine(append(path, rest...)) {
		return command + " --help"
	}
	for _, arg := range rest {
		command += " " + words.ShellWord(arg)
	}
	return command
}

// isCommandLine reports whether awa-agent accepts args. It runs no command.
func isCommandLine(args []string) bool {
	exited := false
	_, err := newParser(kong.Writers(io.Discard, io.Discard), kong.Exit(func(int) { exited = true })).Parse(args)
	return err == nil || exited
}

// setUp says how the agent that this user means is run.
type setUp struct {
	here       bool // in the working directory
	service    bool
	configured bool // there is a configuration
	root       bool // this user is root

	removePackage string // see system.RemovePackage
}

func thisSetUp() setUp {
	path, _, _ := conf.ReadAgent("") // the path is set even if the file is broken
	return setUp{
		here:          conf.IsHere(path),
		service:       system.HasService(),
		configured:    path != "",
		root:          os.Geteuid() == 0,
		removePackage: system.RemovePackage(),
	}
}

// sudo returns what this user types before a command that needs root.
func (s setUp) sudo() string {
	if s.root {
		return ""
	}
	return "sudo "
}

// control returns the purpose and the command of a hint about the agent's process.
func control(meant synonym, s setUp) (purpose, command string) {
	sudo := s.sudo()
	switch {
	case meant.verb == system.Remove:
		return removal(s)
	case s.here && system.HereCommand(meant.verb) == "":
		return "The agent of this directory isn't running", ""
	case s.here:
		return meant.purpose, system.HereCommand(meant.verb)
	case s.service && meant.verb == system.ShowLog:
		return meant.purpose + " on this server", sudo + "journalctl -u awa-agent -e"
	case s.service:
		return meant.purpose + " on this server", sudo + "systemctl " + string(meant.verb) + " awa-agent"
	case meant.verb == system.Start && s.configured:
		return meant.purpose, "awa-agent run"
	case meant.verb == system.Start:
		return "start an agent in this directory", "awa-agent init --here"
	}
	return "No service runs an agent on this server, and this directory has none. " +
		"awa-agent run logs to standard error, stops at SIGTERM and reloads at SIGHUP", ""
}

// removal is like control, for removing the agent. A node that stays on the list would raise an alarm.
func removal(s setUp) (purpose, command string) {
	const here = "delete the agent of this directory with its node list"
	const leave = "first run awa-agent node remove NAME on another server. Then"
	stopHere := system.HereCommand(system.Stop)
	switch {
	case s.here && stopHere != "":
		return here + ", first stop it with " + stopHere + ". Then", conf.RemoveHere
	case s.here:
		return here, conf.RemoveHere
	case s.removePackage != "":
		return "remove the package from this server, " + leave, s.sudo() + s.removePackage
	case s.service:
		return "turn off the agent of this server, " + leave, s.sudo() + "systemctl disable --now awa-agent"
	}
	return "No package or service has an agent on this server, and this directory has none. To remove the programs, " +
		"stop any awa-agent run, then delete awa-agent and check_awa", ""
}
