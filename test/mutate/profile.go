package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
)

// A block is an executed range of a file: one line of a coverage profile.
type block struct {
	fromLine, fromCol, toLine, toCol int
}

// complete adds the executed code that a coverage profile doesn't count. The profile's file names
// start with the module path, and the working directory is the module root.
func complete(profile string) error {
	b, err := os.ReadFile(profile)
	if err != nil {
		return err
	}
	ran := map[string][]block{}
	for line := range strings.Lines(string(b)) {
		name, at, ok := strings.Cut(line, ".go:")
		if !ok {
			continue // the mode
		}
		var r block
		var statements, count int
		_, err := fmt.Sscanf(at, "%d.%d,%d.%d %d %d", &r.fromLine, &r.fromCol, &r.toLine, &r.toCol, &statements, &count)
		if err != nil {
			return fmt.Errorf("%s: %q: %w", profile, line, err)
		}
		if count > 0 {
			ran[name+".go"] = append(ran[name+".go"], r)
		}
	}
	out := bytes.NewBuffer(b)
	for name, blocks := range ran {
		_, path, _ := strings.Cut(name, "/")
		src, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		more, err := uncounted(src, blocks)
		if err != nil {
			return err
		}
		for _, p := range more {
			fmt.Fprintf(out, "%s:%d.%d,%d.%d 1 1\n", name, p.Line, p.Column, p.Line, p.Column+1)
		}
	}
	return os.WriteFile(profile, out.Bytes(), 0o600)
}

// uncounted returns the operators outside functions, and those in the conditions of reached cases.
// A case was reached if its body or a later one ran.
func uncounted(src []byte, ran []block) ([]token.Position, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "", src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var all []token.Position
	operators := func(n ast.Node) {
		ast.Inspect(n, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncLit:
				return false // its statements are counted
			case *ast.BinaryExpr:
				all = append(all, fset.Position(n.OpPos))
			case *ast.UnaryExpr:
				all = append(all, fset.Position(n.OpPos))
			}
			return true
		})
	}
	for _, d := range file.Decls {
		if d, ok := d.(*ast.GenDecl); ok {
			operators(d)
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		s, ok := n.(*ast.SwitchStmt)
		if !ok {
			return true
		}
		for _, c := range s.Body.List {
			c := c.(*ast.CaseClause)
			if !anyWithin(ran, fset.Position(c.Colon), fset.Position(s.End())) {
				continue
			}
			for _, condition := range c.List {
				operators(condition)
			}
		}
		return true
	})
	return all, nil
}

func anyWithin(ran []block, from, to token.Position) bool {
	for _, r := range ran {
		after := r.fromLine > from.Line || r.fromLine == from.Line && r.fromCol >= from.Column
		before := r.toLine < to.Line || r.toLine == to.Line && r.toCol <= to.Column
		if after && before {
			return true
		}
	}
	return false
}
