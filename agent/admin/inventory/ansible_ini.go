package inventory

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/pkg/words"
)

var (
	iniSection = regexp.MustCompile(`^\[([^:\]\s]+)(?::(hosts|vars|children))?\]\s*(?:[#;].*)?$`)
	iniChild   = regexp.MustCompile(`^([^:\]\s]+)\s*(?:#.*)?$`)
	iniString  = regexp.MustCompile(`^[uUrR]?(?:"([^"]*)"|'([^']*)')\s*(?:[#;].*)?$`)
	iniComment = regexp.MustCompile(`\s+[#;].*`)

	// iniOnlyLine matches what no other format has: a section, an Ansible variable or a range.
	iniOnlyLine = regexp.MustCompile(`^\[[^:\],"]+(:\w+)?\]\s*([#;].*)?$|^[^#,;]*\bansible_\w+=|` +
		`^[^\s#,;]*\[\w*:\w+(:\d+)?\]`)
	// iniHostLine matches a name, alone or with variables, which are then the submatch.
	iniHostLine = regexp.MustCompile(`^[^\s,;=]+(?:(\s+[\w.-]+=.*)|\s+#.*)?$`)
)

// isAnsibleINI reports whether text looks like an inventory in INI.
func isAnsibleINI(text string) bool {
	onlyHosts := true
	hasVariables := false
	for _, line := range iniLines(text) {
		if strings.ContainsAny(line, "[=") && iniOnlyLine.MatchString(line) { // the first test saves time
			return true
		}
		if !onlyHosts {
			continue
		}
		switch found := iniHostLine.FindStringSubmatch(line); {
		case found == nil:
			onlyHosts = false
		case found[1] != "":
			hasVariables = true
		}
	}
	return onlyHosts && hasVariables
}

// iniLines yields the lines that aren't blank or comments, with their numbers. A comment at the end of a line stays,
// because each kind of section has its own rule for it.
func iniLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(text, "\n") {
			line = strings.TrimSpace(line)
			if line == "" || line[0] == '#' || line[0] == ';' {
				continue
			}
			if !yield(i+1, line) {
				return
			}
		}
	}
}

// readINI reads an inventory in INI. Its problems never quote a line, because the line can contain a password.
func (l *List) readINI(text string) {
	a := l.newAnsible("INI")
	group := a.group("ungrouped", 0)
	kind := "hosts"
	for at, line := range iniLines(text) {
		if a.done() {
			return
		}
		section := iniSection.FindStringSubmatch(line)
		inBrackets := line[0] == '[' && strings.HasSuffix(iniComment.ReplaceAllString(line, ""), "]")
		switch {
		case section != nil:
			group = a.group(section[1], at)
			kind = cmp.Or(section[2], "hosts")
			group.defined = group.defined || kind != "vars"
		case inBrackets && !strings.Contains(line, "="):
			a.stop(at, "it is not [GROUP], [GROUP:vars] or [GROUP:children]: a group name has no spaces or colons")
		case kind == "vars":
			a.readINIVariable(at, line, group)
		case kind == "children":
			a.readINIChild(at, line, group)
		default:
			a.readINIHost(at, line, group)
		}
	}
	// Ansible refuses an undefined group, unless another file defines it.
	for _, g := range slices.SortedFunc(maps.Values(a.groups), compareGroupNames) {
		if !g.defined {
			a.ignore(g.line, "the group %q in line %d, which the file doesn't define", words.Clip(g.name), g.line)
		}
	}
	a.finish()
}

func (a *ansible) readINIVariable(at int, line string, group *ansibleGroup) {
	name, value, ok := strings.Cut(line, "=")
	if !ok {
		a.list.problem(at, "it is not KEY=VALUE, which a :vars section requires")
		return
	}
	group.vars.set(strings.TrimSpace(name), iniValue(value))
}

func (a *ansible) readINIChild(at int, line string, group *ansibleGroup) {
	found := iniChild.FindStringSubmatch(line)
	if found == nil {
		a.list.problem(at, "it is not a group name, which a :children section requires")
		return
	}
	a.addChild(group, found[1], at)
}

func (a *ansible) readINIHost(at int, line string, group *ansibleGroup) {
	words, err := splitINIWords(line)
	switch {
	case len(words) == 0:
		a.list.problem(at, "%v", err)
		return
	case strings.Contains(words[0], "="):
		a.list.problem(at, "it is a variable without a host: put it after a host, or in a [GROUP:vars] section")
		return
	case words[0] == "---":
		a.list.problem(at, "--- starts YAML, but the rest is INI: remove this line")
		return
	}
	vars := ansibleVars{}
	for _, word := range words[1:] {
		name, value, ok := strings.Cut(word, "=")
		switch {
		case ok:
			vars.set(name, iniValue(value))
		case isTemplate(line):
			err = errors.New("the text in braces is " + flawTemplate + ": replace it with its value")
		default:
			err = errors.New("it is not one name followed by KEY=VALUE")
		}
	}
	if err == nil {
		a.addPattern(words[0], at, group, vars)
		return
	}
	a.list.problem(at, "%v", err)
	// Other lines can name these hosts too. Without this line's variables, they could get a wrong address.
	pattern, _ := cutPatternPort(words[0])
	names, _ := expandRanges(pattern) // one problem is enough for a line
	for _, name := range names {
		a.addHost(name, at, group).invalid = true
	}
}

// splitINIWords splits a host line as Python's shlex does. Unlike in sh, a # within a word starts a comment too. With
// an error, it returns the words before the error.
func splitINIWords(line string) ([]string, error) {
	var (
		words  []string
		word   []byte
		inWord bool
		quote  byte
	)
	for i := 0; i < len(line); i++ {
		c := line[i]
		rest := line[i+1:]
		escapesInQuotes := strings.HasPrefix(rest, `"`) || strings.HasPrefix(rest, `\`)
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote == '"' && c == '\\' && escapesInQuotes:
			word = append(word, rest[0])
			i++
		case quote != 0:
			word = append(word, c)
		case c == '#':
			i = len(line)
		case c == ' ' || c == '\t':
			if inWord {
				words = append(words, string(word))
			}
			word = word[:0]
			inWord = false
		case c == '"' || c == '\'':
			quote = c
			inWord = true
		case c == '\\' && rest == "":
			return words, errors.New("it ends with a backslash: put the host and its variables on one line")
		case c == '\\':
			word = append(word, rest[0])
			inWord = true
			i++
		default:
			word = append(word, c)
			inWord = true
		}
	}
	if quote != 0 {
		return words, errors.New("a quote is not closed")
	}
	if inWord {
		words = append(words, string(word))
	}
	return words, nil
}

// iniValue reads a value as a Python string, integer or None if it is one, and otherwise as text.
func iniValue(text string) ansibleValue {
	text = strings.TrimSpace(text)
	if found := iniString.FindStringSubmatch(text); found != nil {
		return textValue(found[1] + found[2])
	}
	text = iniComment.ReplaceAllString(text, "")
	if text == "None" {
		return ansibleValue{}
	}
	number, err := strconv.ParseInt(text, 10, 64) // 022 isn't octal
	if err != nil {
		number, err = strconv.ParseInt(text, 0, 64)
	}
	if err != nil {
		return textValue(text)
	}
	return textValue(strconv.FormatInt(number, 10))
}
