package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	extast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
)

// Document is a document of the project: Markdown as GitHub shows it.
type Document struct {
	source []byte
	root   ast.Node
}

// ReadDocument reads a document.
func ReadDocument(path string) (*Document, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	p := parser.New(parser.WithExtensions(extension.NewGFMParser()), parser.WithAutoHeadingID())
	return &Document{b, p.Parse(b)}, nil
}

// Block is a block of code.
type Block struct {
	Lang    string // after the opening fence; "" if absent
	Text    string // its lines, including newlines
	Section string // the text of the heading above it
}

// Code returns all blocks of code, in their order.
func (d *Document) Code() []Block {
	var all []Block
	section := ""
	for n := d.root.FirstChild(); n != nil; n = n.NextSibling() {
		d.walk(n, func(n ast.Node) {
			switch n := n.(type) {
			case *ast.Heading:
				section = d.plain(n)
			case *ast.CodeBlock:
				language, _ := n.Language(d.source)
				all = append(all, Block{language, n.Value.Str(d.source), section})
			}
		})
	}
	return all
}

// CodeOf returns the blocks of code below a heading and above the next one.
func (d *Document) CodeOf(section string) []string {
	var all []string
	for _, b := range d.Code() {
		if b.Section == section {
			all = append(all, b.Text)
		}
	}
	return all
}

// Links returns the targets of all links and images, as written.
func (d *Document) Links() []string {
	var all []string
	d.walk(d.root, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Link:
			all = append(all, n.Destination.Str(d.source))
		case *ast.Image:
			all = append(all, n.Destination.Str(d.source))
		case *ast.AutoLink:
			all = append(all, n.Destination.Str(d.source))
		}
	})
	return all
}

// Headings returns the headings' texts and their link anchors.
func (d *Document) Headings() (texts, anchors []string) {
	d.walk(d.root, func(n ast.Node) {
		if h, ok := n.(*ast.Heading); ok {
			id, _ := h.Attribute("id")
			texts = append(texts, d.plain(h))
			anchors = append(anchors, id.Str(d.source))
		}
	})
	return texts, anchors
}

// walk calls f for a node and its descendants, parents first.
func (d *Document) walk(n ast.Node, f func(ast.Node)) {
	f(n)
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		d.walk(c, f)
	}
}

// plain returns the text of a node without markup.
func (d *Document) plain(n ast.Node) string {
	var b strings.Builder
	d.walk(n, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.Text:
			b.WriteString(n.Value.Value(d.source))
			if n.SoftLineBreak() || n.HardLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.CodeSpan:
			b.WriteString(n.Value.Value(d.source))
		}
	})
	return b.String()
}

// page converts a document to mdoc(7), without its title. If level 2 sections are named, it
// converts only those, and omits the heading of a single one. head is the macro for level 2
// headings: Sh or Ss.
func (d *Document) page(head string, sections ...string) (string, error) {
	m := mdoc{Document: d, head: head}
	found := map[string]bool{}
	in := len(sections) == 0
	for n := d.root.FirstChild(); n != nil; n = n.NextSibling() {
		if h, ok := n.(*ast.Heading); ok && h.Level <= 2 {
			in = len(sections) == 0 || slices.Contains(sections, d.plain(h))
			found[d.plain(h)] = true
			if h.Level == 1 || len(sections) == 1 { // the including page has its own heading
				continue
			}
		}
		if in {
			m.block(n)
		}
	}
	for _, s := range sections {
		if !found[s] {
			return "", fmt.Errorf("there is no section %q", s)
		}
	}
	return strings.TrimSpace(m.b.String()), nil
}

// mdoc writes a document in mdoc(7).
type mdoc struct {
	*Document
	head string
	b    strings.Builder
}

func (m *mdoc) line(format string, args ...any) { fmt.Fprintf(&m.b, format+"\n", args...) }

// paragraph starts a paragraph, unless the previous macro already did.
func (m *mdoc) paragraph() {
	s := m.b.String()
	last := s[strings.LastIndexByte(strings.TrimSuffix(s, "\n"), '\n')+1:]
	if !strings.HasPrefix(last, ".Sh") && !strings.HasPrefix(last, ".Ss") && s != "" {
		m.line(".Pp")
	}
}

func (m *mdoc) block(n ast.Node) {
	switch n := n.(type) {
	case *ast.Heading:
		switch {
		case n.Level == 2 && m.head == "Sh":
			head := m.plain(n)
			if !strings.Contains(head, "/") { // the name of a call
				head = strings.ToUpper(head)
			}
			m.line(".Sh %s", escape(head))
		case n.Level == 2 || m.head == "Sh":
			m.line(".Ss %s", escape(m.plain(n)))
		default:
			m.line(".Pp\n.Sy %s", escape(m.plain(n)))
		}
	case *ast.Paragraph:
		if _, picture := n.FirstChild().(*ast.Image); picture {
			return
		}
		m.paragraph()
		m.line("%s", m.text(n))
	case *ast.CodeBlock:
		m.literal(n.Value.Str(m.source))
	case *ast.List:
		m.list(n)
	case *extast.Table:
		m.table(n)
	case *ast.HTMLBlock: // a comment
	default:
		panic(fmt.Sprintf("a document holds a %v, which no man page can show yet", n.Kind()))
	}
}

func (m *mdoc) literal(code string) {
	m.line(".Bd -literal -offset indent")
	for line := range strings.Lines(code) {
		m.line("%s", guard(escape(strings.TrimSuffix(line, "\n"))))
	}
	m.line(".Ed")
}

func (m *mdoc) list(l *ast.List) {
	kind := "bullet"
	if l.IsOrdered() {
		kind = "enum"
	}
	if l.IsTight {
		kind += " -compact"
	}
	m.line(".Bl -%s", kind)
	for item := l.FirstChild(); item != nil; item = item.NextSibling() {
		m.line(".It")
		for n := item.FirstChild(); n != nil; n = n.NextSibling() {
			if n == item.FirstChild() {
				m.line("%s", m.text(n))
			} else {
				m.block(n)
			}
		}
	}
	m.line(".El")
}

// table writes a table as a list. Each row's first cell is the tag, with the other cells below it.
// If there are several, each is labeled with its column heading, if any.
func (m *mdoc) table(t *extast.Table) {
	var heads []string
	m.line(".Bl -tag -width Ds")
	m.walk(t, func(n ast.Node) {
		switch n := n.(type) {
		case *extast.TableHeader:
			for cell := range n.Children() {
				heads = append(heads, strings.TrimSpace(m.plain(cell)))
			}
		case *extast.TableRow:
			m.row(n, heads)
		}
	})
	m.b.WriteString(".El\n")
}

func (m *mdoc) row(row *extast.TableRow, heads []string) {
	for i, cell := range slices.Collect(row.Children()) {
		switch text := m.text(cell); {
		case i == 0:
			m.line(".It %s", strings.ReplaceAll(text, "\n", " "))
		case text == "":
		default:
			if i > 1 {
				m.line(".br")
			}
			if len(heads) > 2 && heads[i] != "" {
				text = escape(heads[i]) + ": " + text
			}
			m.line("%s", text)
		}
	}
}

// text returns running text, a line for each sentence.
func (m *mdoc) text(n ast.Node) string {
	var b strings.Builder
	m.inline(n, &b)
	lines := strings.Split(strings.ReplaceAll(b.String(), ". ", ".\n"), "\n")
	for i, line := range lines {
		lines[i] = guard(line)
	}
	return strings.Join(lines, "\n")
}

func (m *mdoc) inline(n ast.Node, b *strings.Builder) {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		switch c := c.(type) {
		case *ast.Text:
			b.WriteString(escape(m.plain(c)))
		case *ast.CodeSpan:
			b.WriteString(`\fB` + escape(m.plain(c)) + `\fR`)
		case *ast.Emphasis, *ast.Strong:
			b.WriteString(`\fI`)
			m.inline(c, b)
			b.WriteString(`\fR`)
		case *ast.Link:
			m.inline(c, b)
			if page := pages[strings.TrimSuffix(filepath.Base(c.Destination.Str(m.source)), ".md")]; page != "" {
				b.WriteString(" (" + escape(page) + ")")
			}
		default:
			panic(fmt.Sprintf("a document holds a %v, which no man page can show yet", c.Kind()))
		}
	}
}

// pages maps each document to the man page with the same content.
var pages = map[string]string{"configuration": "cluster_info.json(5)", "http-api": "awa-http(7)"}
