package words

import (
	"slices"
	"strings"
)

// Advice is what to do about a problem. The zero Advice means that there is none.
type Advice struct {
	// On names the servers on which to do it. It is set whenever Do has a command.
	On string `json:"on,omitempty"`
	// Do is one or more imperative sentences, without the first capital letter and the last period. Each command is
	// between backticks, and runs as it is.
	Do string `json:"do"`
}

// commandMark is before and after each command in Advice.Do.
const commandMark = "`"

// AdvicePart is a command, or the text between commands.
type AdvicePart struct {
	Text    string
	Command bool
}

// Parts returns the advice as whole sentences, split at its commands.
func (a Advice) Parts() (all []AdvicePart) {
	for i, text := range strings.Split(a.sentences(), commandMark) {
		if text != "" {
			all = append(all, AdvicePart{Text: text, Command: i%2 == 1})
		}
	}
	return all
}

// String returns the advice as whole sentences: "On db1, run systemctl start awa-agent".
func (a Advice) String() string { return WithoutMarks(a.sentences()) }

// sentences adds the server, the capital letter and the period. No period follows a command, because it would be pasted
// with it.
func (a Advice) sentences() string {
	text := a.Do
	switch {
	case text == "":
		return ""
	case a.On != "":
		text = "On " + a.On + ", " + text
	case startsWithWord(text):
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if strings.HasSuffix(text, commandMark) {
		return text
	}
	return text + "."
}

// startsWithWord reports whether text starts with a lower-case word, as opposed to a name such as web1.
func startsWithWord(text string) bool {
	word, _, _ := strings.Cut(text, " ")
	return strings.TrimLeft(word, "abcdefghijklmnopqrstuvwxyz,:") == ""
}

// HasCommand reports whether the advice has a command.
func (a Advice) HasCommand() bool { return strings.Contains(a.Do, commandMark) }

// WithoutMarks returns a text like Advice.Do without the marks around its commands.
func WithoutMarks(text string) string { return strings.ReplaceAll(text, commandMark, "") }

// Step is one command, with its purpose and the servers on which to run it.
type Step struct {
	Purpose string // "Start it"
	On      string
	Command string
	// Edits is set if the command changes the node list, and so fails while the list is read-only.
	Edits bool
}

// knownSteps has the purposes of the commands that advice has. Each Command is the start of a command line, and the first
// match counts.
var knownSteps = []Step{
	{Command: "journalctl -u awa-agent", Purpose: "Read its agent's log"},
	{Command: "journalctl -b -1", Purpose: "See what it logged last"},
	{Command: "systemctl start", Purpose: "Start its agent"},
	{Command: "systemctl restart", Purpose: "Restart its agent"},
	{Command: "systemctl reload", Purpose: "Reload its agent"},
	{Command: "timedatectl set-ntp", Purpose: "Turn on time sync"},
	{Command: "check_awa", Purpose: "Show the details"},
	{Command: "awa-agent doctor --notify", Purpose: "Test its notifications"},
	{Command: "awa-agent doctor", Purpose: "Diagnose its agent"},
	{Command: "awa-agent key new", Purpose: "Create a key"},
	{Command: "awa-agent changes", Purpose: "Show the changes"},
	{Command: "awa-agent node list", Purpose: "Show its node list"},
	{Command: "awa-agent node add", Purpose: "Add the node", Edits: true},
	{Command: "awa-agent node set --ping", Purpose: "Only if it has no SSH", Edits: true},
	{Command: "awa-agent node set", Purpose: "Change the node", Edits: true},
	{Command: "awa-agent node remove", Purpose: "Remove the node", Edits: true},
	{Command: "awa-agent path accept", Purpose: "Only if closed on purpose", Edits: true},
	{Command: "rm", Purpose: "Delete the file"},
}

// Steps returns the commands of the advice, in its order.
func (a Advice) Steps() (all []Step) {
	for _, part := range a.Parts() {
		if !part.Command {
			continue
		}
		step := Step{Purpose: "Run"} // a command from a newer version
		line := strings.TrimPrefix(part.Text, "sudo ") + " "
		if i := slices.IndexFunc(knownSteps, func(s Step) bool { return strings.HasPrefix(line, s.Command+" ") }); i >= 0 {
			step = knownSteps[i]
		}
		step.On = a.On
		step.Command = part.Text
		all = append(all, step)
	}
	return all
}

// RunInOrder returns the Advice.Do that consists of running commands.
func RunInOrder(commands ...string) string {
	return "run " + commandMark + strings.Join(commands, commandMark+", then "+commandMark) + commandMark
}

// IsOnlySteps reports whether the advice has no condition, alternative or manual work besides its Steps.
func (a Advice) IsOnlySteps() bool {
	var commands []string
	for _, step := range a.Steps() {
		commands = append(commands, step.Command)
	}
	return a.Do == RunInOrder(commands...)
}
