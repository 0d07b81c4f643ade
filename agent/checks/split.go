package checks

import (
	"errors"
	"regexp"
	"strings"

	"are-we-alive/pkg/words"
)

// useShell is the remedy for a command that only a shell can run.
const useShell = "write the command as sh -c 'COMMAND'"

// errSyntax is the error for a command line that can't be split.
var errSyntax = errors.New("no shell runs the command: close its quotes, and quote ; & | < > ( ) or " + useShell)

// substitution matches $(…) and `…` at the start of a text.
var substitution = regexp.MustCompile(`(?s)^(\$\((\\.|[^\\()])*\)|\x60(\\.|[^\\\x60])*\x60)`)

// expansion matches the start of a text that sh would replace with a variable's value or a command's output.
var expansion = regexp.MustCompile(`^(\$[({A-Za-z_]|\x60)`)

// space has the characters that separate words.
const space = " \t\n"

// commandLine is a command, split into words by the rules of POSIX sh (Shell Command Language, 2.2 and 2.3). Unlike in
// sh, nothing is substituted for $ and backticks, and a line break is a space.
type commandLine struct {
	words []string
	// patterns has the arguments as text for sh, if sh may expand them to file names or a home directory.
	patterns string
	// unexpanded is set if sh would have substituted a variable or a command.
	unexpanded bool
}

// split splits a command line. It returns errSyntax for an operator or an open quote.
func split(text string) (commandLine, error) {
	var line commandLine
	wild := false
	for text = skipSpace(text); text != ""; text = skipSpace(text) {
		w, rest, err := cutWord(text)
		if err != nil {
			return commandLine{}, err
		}
		if len(line.words) > 0 {
			line.patterns += " " + string(w.pattern)
			wild = wild || w.wild
		}
		line.unexpanded = line.unexpanded || w.unexpanded
		line.words = append(line.words, string(w.value))
		text = rest
	}
	if !wild {
		line.patterns = ""
	}
	return line, nil
}

// skipSpace returns text without its leading spaces, line continuations and comments.
func skipSpace(text string) string {
	for {
		text = strings.TrimLeft(text, space)
		switch {
		case strings.HasPrefix(text, "\\\n"):
			text = text[2:]
		case strings.HasPrefix(text, "#"):
			_, text, _ = strings.Cut(text, "\n")
		default:
			return text
		}
	}
}

// word is one word of a command line.
type word struct {
	value   []byte // without its quotes
	pattern []byte // as it was written, but with $ and backticks quoted
	wild    bool   // it has an unquoted wildcard, brace or ~

	unexpanded bool // as in commandLine
}

func (w *word) add(value, pattern string) {
	w.value = append(w.value, value...)
	w.pattern = append(w.pattern, pattern...)
}

// cutWord returns the word that text starts with, and the text after it.
func cutWord(text string) (w word, rest string, err error) {
	quoted := false // inside double quotes
	for text != "" {
		piece := text[:1]
		w.unexpanded = w.unexpanded || expansion.MatchString(text)
		switch c := text[0]; {
		case c == '"':
			quoted = !quoted
			w.add("", piece)
		case text == `\`:
			return word{}, "", errSyntax
		case c == '\\':
			piece = text[:2]
			w.add(unescape(piece, quoted), piece)
		case !quoted && substitution.MatchString(text):
			piece = substitution.FindString(text)
			w.add(piece, words.ShellWord(piece))
		case isOneOf(c, "$`"):
			w.add(piece, `\`+piece)
		case quoted:
			w.add(piece, piece)
		case c == '\'':
			literal, _, closed := strings.Cut(text[1:], "'")
			if !closed {
				return word{}, "", errSyntax
			}
			piece = text[:len(literal)+2]
			w.add(literal, piece)
		case isOneOf(c, space):
			return w, text, nil
		case isOneOf(c, ";&|<>()"):
			return word{}, "", errSyntax
		default:
			w.wild = w.wild || isOneOf(c, "*?[{~")
			w.add(piece, piece)
		}
		text = text[len(piece):]
	}
	if quoted {
		return word{}, "", errSyntax
	}
	return w, "", nil
}

// unescape returns the meaning of pair, a backslash and the next byte, inside or outside double quotes.
func unescape(pair string, quoted bool) string {
	switch {
	case pair[1] == '\n':
		return ""
	case quoted && !isOneOf(pair[1], "$`\"\\"):
		return pair
	}
	return pair[1:]
}

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }
