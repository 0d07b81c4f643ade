// Package manual generates the two programs' man pages and shell completions from their command
// lines. The prose is in each page's .in file. Commands, flags and environment variables
// come from kong's model.
//
// Only tests use this package. The tests of agent and check compare its output with the files in
// packaging/man and packaging/completions, which the packages install. So every flag is documented,
// and no page mentions a removed flag. Some sections are documents from docs, converted to mdoc(7).
package manual

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/alecthomas/kong"
)

//go:embed *.in
var sources embed.FS

// Program is a program's command line, plus what kong's model lacks.
type Program struct {
	App *kong.Application
	// Values lists the allowed values by flag name, for flags without a kong enum.
	Values map[string][]string
}

// shells are those that get a completion script.
var shells = [...]string{"bash", "zsh", "fish"}

// Files compares the pages and the program's completions with the files
// man/PAGE and completions/PROGRAM.SHELL in a directory. The error names those that differ.
// With update it writes them instead.
func Files(p Program, dir string, update bool, pages ...string) error {
	texts := map[string]string{}
	var err error
	for _, page := range pages {
		if texts[filepath.Join(dir, "man", page)], err = p.Page(page, filepath.Join(dir, "..", "docs")); err != nil {
			return err
		}
	}
	for _, shell := range shells {
		if texts[filepath.Join(dir, "completions", p.App.Name+"."+shell)], err = p.Completion(shell); err != nil {
			return err
		}
	}
	var errs []error
	for _, path := range slices.Sorted(maps.Keys(texts)) {
		if update {
			errs = append(errs, os.WriteFile(path, []byte(texts[path]), 0o644))
			continue
		}
		was, err := os.ReadFile(path)
		if err == nil && string(was) != texts[path] {
			err = fmt.Errorf("%s is not what the command line makes of it: make manual writes it again", path)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// Page generates a man page in mdoc(7). name is its file name, such as
// awa-agent.8, and docs is the documents' directory. The template can call:
//
//	{{synopsis}}       a line for each command
//	{{commands}}       each command with its arguments and own options
//	{{options}}        the options that several commands share
//	{{environment}}    the variables, and which options they stand for
//	{{document "a.md"}}      a document, whose headings become sections (.Sh)
//	{{part "a.md" "Title"}}  sections of one, or all, as parts of a section (.Ss)
//
// Each call must start its own line.
func (p Program) Page(name, docs string) (string, error) {
	commands := p.leaves()
	put := func(head, name string, sections []string) (string, error) {
		d, err := ReadDocument(filepath.Join(docs, name))
		if err != nil {
			return "", err
		}
		return d.page(head, sections...)
	}
	return execute(name+".in", nil, template.FuncMap{
		"synopsis":    func() string { return synopsis(commands) },
		"commands":    func() string { return sections(commands) },
		"options":     func() string { return options(commands) },
		"environment": func() string { return environment(commands) },
		"document":    func(name string) (string, error) { return put("Sh", name, nil) },
		"part":        func(name string, sections ...string) (string, error) { return put("Ss", name, sections) },
	})
}

// execute runs a template.
func execute(source string, data any, funcs template.FuncMap) (string, error) {
	t, err := template.New(source).Funcs(funcs).ParseFS(sources, source)
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	err = t.Execute(&b, data)
	return b.String(), err
}

// command is a runnable command, or a group of subcommands.
type command struct {
	path     string // "node add"; "" is the program itself
	help     string
	detail   string
	flags    []*kong.Flag // its own and those that every command has
	args     []*kong.Value
	children []command // directly below
}

// name is the last word of the path.
func (c command) name() string { return c.path[strings.LastIndexByte(c.path, ' ')+1:] }

func newCommand(n *kong.Node, path string) command {
	c := command{path: path, help: n.Help, detail: n.Detail, args: n.Positional}
	for _, group := range n.AllFlags(true) {
		c.flags = append(c.flags, group...)
	}
	for _, child := range n.Children {
		if !child.Hidden {
			c.children = append(c.children, newCommand(child, strings.TrimSpace(path+" "+child.Name)))
		}
	}
	return c
}

// all returns the program and all its commands, parents first.
func (p Program) all() []command {
	var all []command
	var add func(command)
	add = func(c command) {
		all = append(all, c)
		for _, child := range c.children {
			add(child)
		}
	}
	add(newCommand(p.App.Node, ""))
	return all
}

// leaves are the commands that can be called.
func (p Program) leaves() []command {
	return slices.DeleteFunc(p.all(), func(c command) bool { return len(c.children) > 0 })
}

// owned splits a command's flags into its own and those shared with other commands. A shared flag
// has the same name and help in each.
func (c command) owned(commands []command) (own, shared []*kong.Flag) {
	for _, f := range c.flags {
		if len(owners(commands, f)) > 1 {
			shared = append(shared, f)
		} else {
			own = append(own, f)
		}
	}
	return own, shared
}

// owners are the commands that have a flag.
func owners(commands []command, f *kong.Flag) []command {
	var who []command
	for _, c := range commands {
		if slices.ContainsFunc(c.flags, func(g *kong.Flag) bool { return same(f, g) }) {
			who = append(who, c)
		}
	}
	return who
}

func same(f, g *kong.Flag) bool { return f.Name == g.Name && f.Short == g.Short && f.Help == g.Help }

// distinct are the flags of all commands, each once.
func distinct(commands []command) []*kong.Flag {
	var all []*kong.Flag
	for _, c := range commands {
		for _, f := range c.flags {
			if !slices.ContainsFunc(all, func(g *kong.Flag) bool { return same(f, g) }) {
				all = append(all, f)
			}
		}
	}
	return all
}

// takesValue reports whether a flag is followed by a value.
func takesValue(f *kong.Flag) bool { return !f.IsBool() && !f.IsCounter() }

// repeats reports whether a flag may be given several times.
func repeats(f *kong.Flag) bool { return f.IsCumulative() || f.IsCounter() }

// placeholder returns the placeholder for a flag's value.
func placeholder(f *kong.Flag) string {
	switch {
	case f.PlaceHolder != "":
		return f.PlaceHolder
	case f.Enum != "":
		return strings.Join(f.EnumSlice(), "|")
	}
	return strings.ToUpper(f.Name)
}

// argName returns the placeholder for an argument.
func argName(v *kong.Value) string { return strings.ToUpper(v.Name) }
