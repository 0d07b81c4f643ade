package checks

import (
	"errors"
	"regexp"
	"strings"
)

// useShell is the remedy for a command that only a shell can run.
const useShell = "write the command as sh -c 'COMMAND'"

// errSyntax is the error for a command line that stops the agent from starting.
var errSyntax = errors.New("no shell runs the command: close its quotes, and quote ; & | < > ( ) or " + useShell)

// Reasons why a command line is not run. They don't stop the agent, because bbdfedb starts with these lines.
const (
	hasSubstitution = "$ or ` outside single quotes needs sh -c"
	hasAssignment   = "a variable assignment before the program needs sh -c"
	hasWildProgram  = "a wildcard or ~ in the program's name needs sh -c"
	hasManyLines    = "a command of several lines needs sh -c"
	hasNoProgram    = "the command is only a comment"
)

var (
	// assignment matches a word that sets a variable, if the word is the first one.
	assignment = regexp.MustCompile(`^[A-Za-z_](\w|\\\n)*=`)
	// substitution matches where sh inserts a value, inside double quotes too. Any other $ is an ordinary character.
	substitution = regexp.MustCompile("^(`|" + `\$(\\\n)*[\w@*#?$!{(\[-])`)
	// dollarQuote matches $'…' and $"…", which mean different things in different shells.
	dollarQuote = regexp.MustCompile(`^\$(\\\n)*['"]`)
)

// commandLine is a command, split into words by the rules of POSIX sh (Shell Command Language, 2.2 and 2.3).
type commandLine struct {
	words []string
	// patterns is the text after the program, if sh may expand it to file names or a home directory.
	patterns string
	// refusal is why the command can't be run. If it is set, the other fields are empty.
	refusal string
}

// split splits a command line. It returns errSyntax for an operator or an open quote.
func split(text string) (commandLine, error) {
	s := splitter{rest: text}
	s.skipSpace(" \t\n")
	afterComment := strings.Contains(text[:len(text)-len(s.rest)], "#")
	line, err := s.command()
	switch {
	case afterComment && err != nil: // bbdfedb accepts this if a quote in the comment closes it
		return commandLine{refusal: hasManyLines}, nil
	case afterComment && len(line.words) == 0 && line.refusal == "":
		return commandLine{refusal: hasNoProgram}, nil
	}
	return line, err
}

// splitter reads a command line from left to right.
type splitter struct {
	rest    string // the text that is still to read
	wild    bool   // an unquoted wildcard, brace or ~ was read
	refusal string
}

// command reads the rest of the text, which starts with the program.
func (s *splitter) command() (commandLine, error) {
	var line commandLine
	if assignment.MatchString(s.rest) {
		return commandLine{refusal: hasAssignment}, nil
	}
	arguments := ""
	for s.rest != "" && s.rest[0] != '\n' {
		word, err := s.word()
		if err != nil || s.refusal != "" {
			return commandLine{refusal: s.refusal}, err
		}
		if len(line.words) == 0 {
			if s.wild && word != "[" {
				return commandLine{refusal: hasWildProgram}, nil
			}
			arguments = s.rest
			s.wild = false
		}
		line.words = append(line.words, word)
		s.skipSpace(" \t")
	}
	s.skipSpace(" \t\n")
	if s.rest != "" {
		return commandLine{refusal: hasManyLines}, nil
	}
	if s.wild {
		line.patterns = arguments
	}
	return line, nil
}

// skipSpace skips the characters in space, line continuations and comments.
func (s *splitter) skipSpace(space string) {
	for {
		s.rest = strings.TrimLeft(s.rest, space)
		switch {
		case strings.HasPrefix(s.rest, "\\\n"):
			s.rest = s.rest[2:]
		case strings.HasPrefix(s.rest, "#"):
			comment, _, _ := strings.Cut(s.rest, "\n")
			s.rest = s.rest[len(comment):]
		default:
			return
		}
	}
}

// word reads one word and removes its quotes. It stops early if it sets s.refusal.
func (s *splitter) word() (string, error) {
	var word strings.Builder
	quoted := false // inside double quotes
	for s.rest != "" {
		c := s.rest[0]
		size := 1
		shellSpecific := !quoted && dollarQuote.MatchString(s.rest)
		switch {
		case shellSpecific, substitution.MatchString(s.rest):
			s.refusal = hasSubstitution
			return "", nil
		case c == '"':
			quoted = !quoted
		case s.rest == `\`:
			return "", errSyntax
		case c == '\\':
			word.WriteString(unescape(s.rest[:2], quoted))
			size = 2
		case quoted:
			word.WriteByte(c)
		case c == '\'':
			literal, _, closed := strings.Cut(s.rest[1:], "'")
			if !closed {
				return "", errSyntax
			}
			word.WriteString(literal)
			size = len(literal) + 2
		case isOneOf(c, " \t\n"):
			return word.String(), nil
		case isOneOf(c, ";&|<>()"):
			return "", errSyntax
		default:
			s.wild = s.wild || isOneOf(c, "*?[{~")
			word.WriteByte(c)
		}
		s.rest = s.rest[size:]
	}
	if quoted {
		return "", errSyntax
	}
	return word.String(), nil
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
