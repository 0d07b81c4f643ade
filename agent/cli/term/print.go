package term

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode"

	"are-we-alive/pkg/words"

	"github.com/goccy/go-json"
)

// Printf prints to w, with each string among args made printable.
func Printf(w io.Writer, format string, args ...any) error {
	for i, arg := range args {
		if text, ok := arg.(string); ok {
			args[i] = Printable(text)
		}
	}
	_, err := fmt.Fprintf(w, format, args...)
	return err
}

// Printable makes untrusted text safe for a terminal. It escapes, as \u001b and so on, characters that could move the
// cursor, change the title or reverse the text. Agents keep those out of the list, but an impostor can send anything.
func Printable(s string) string { return Escape(s, "") }

// Escape is like Printable, but leaves the characters in keep unchanged.
func Escape(s, keep string) string {
	var b strings.Builder
	for _, r := range s {
		if isSteering(r) && !strings.ContainsRune(keep, r) {
			fmt.Fprintf(&b, `\u%04x`, r)
			continue
		}
		b.WriteRune(r) // U+FFFD for a byte that is not UTF-8
	}
	return b.String()
}

// isSteering reports whether a terminal would act on r instead of showing it: C0, C1, DEL, line separators and
// bidirectional controls.
func isSteering(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
}

// PrintJSON prints v over several lines.
func PrintJSON(w io.Writer, v any) error { return writeJSON(w, v, "  ") }

// PrintJSONLine prints v on one line.
func PrintJSONLine(w io.Writer, v any) error { return writeJSON(w, v, "") }

// writeJSON prints v as JSON. It also escapes characters that JSON allows in strings but a terminal would act on.
func writeJSON(w io.Writer, v any, indent string) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", indent)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(w, Escape(b.String(), "\n"))
	return err
}

// PrintWrapped prints each text in lines of words.PageWidth.
func PrintWrapped(w io.Writer, texts ...string) (err error) {
	for _, text := range texts {
		for _, line := range words.Paragraph("", "  ", text) {
			err = cmp.Or(err, Printf(w, "%s\n", line))
		}
	}
	return err
}

// PrintTable prints aligned columns, which fit the width of a terminal. head contains the titles, separated by tabs. cells
// returns the line of a row.
func PrintTable[Row any](w io.Writer, head string, rows []Row, cells func(Row) []string) error {
	all := [][]string{strings.Split(head, "\t")}
	for _, row := range rows {
		all = append(all, PrintableCells(cells(row)))
	}
	return words.NewTable(Width(w), all).Print(w, all)
}

// PrintableCells makes each cell printable, and returns cells.
func PrintableCells(cells []string) []string {
	for i := range cells {
		cells[i] = Printable(cells[i])
	}
	return cells
}
