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
	// Commands are those in Do, with their purposes. They are not sent, so only the agent that gives the advice has them.
	Commands []Step `json:"-"`
}

// slot is the place of a command in the text that Advise takes.
const slot = "{step}"

// Advise returns the advice with a text like Advice.Do, in which each {step} stands for the next of the steps.
func Advise(text string, steps ...Step) Advice { return Advice{}.And(text, steps...) }

// And returns the advice with more text at its end. The arguments are those of Advise.
func (a Advice) And(text string, steps ...Step) Advice {
	for i, part := range strings.SplitN(text, slot, len(steps)+1) {
		if i > 0 {
			a.Do += commandMark + steps[i-1].Command + commandMark
		}
		a.Do += part
	}
	a.Commands = slices.Concat(a.Commands, steps)
	return a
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

// WithoutPeriod is String for a text that continues.
func (a Advice) WithoutPeriod() string { return WithoutMarks(a.withStart()) }

// sentences adds the last period to withStart. None follows a command, because it would be pasted with it.
func (a Advice) sentences() string {
	text := a.withStart()
	if text == "" || strings.HasSuffix(text, commandMark) {
		return text
	}
	return text + "."
}

// withStart returns Do with the server and the capital letter.
func (a Advice) withStart() string {
	text := a.Do
	switch {
	case text == "":
		return ""
	case a.On != "":
		text = "On " + a.On + ", " + text
	case startsWithWord(text):
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text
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

// Steps returns the commands of the advice, in its order, each with the servers on which to run it.
func (a Advice) Steps() []Step {
	all := slices.Clone(a.Commands)
	for i := range all {
		all[i].On = a.On
	}
	return all
}

// IsOnlySteps reports whether the advice has no condition, alternative or manual work besides its Steps.
func (a Advice) IsOnlySteps() bool {
	if len(a.Commands) == 0 {
		return false
	}
	onlySteps := "run " + slot + strings.Repeat(", then "+slot, len(a.Commands)-1)
	return a.Do == Advise(onlySteps, a.Commands...).Do
}

// Map returns the advice with f applied to each of its texts.
func (a Advice) Map(f func(string) string) Advice {
	mapped := Advice{On: f(a.On), Do: f(a.Do)}
	for _, step := range a.Commands {
		step.Command = f(step.Command)
		mapped.Commands = append(mapped.Commands, step)
	}
	return mapped
}
