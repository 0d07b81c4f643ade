package awa

import "strings"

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
func (a Advice) String() string { return withoutMarks(a.sentences()) }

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

func withoutMarks(text string) string { return strings.ReplaceAll(text, commandMark, "") }
