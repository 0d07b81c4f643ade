package inventory

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
)

// row is a nonempty line of a table.
type row struct {
	line  int
	cells []string
}

// readTable reads CSV, or one server a line.
func (l *List) readTable(text string) {
	rows := l.rowsOf(text)
	at := headerOf(rows)
	if at < 0 {
		l.readBare(rows)
		return
	}
	for _, title := range rows[:at] {
		l.Ignored = append(l.Ignored, fmt.Sprintf("line %d above the header", title.line))
	}
	header := rows[at].cells
	for _, title := range header {
		if title != "" && columnOf(title) == "" {
			l.Ignored = append(l.Ignored, fmt.Sprintf("the column %q", awa.Clip(title)))
		}
	}
	for _, r := range rows[at+1:] {
		switch {
		case len(r.cells) > len(header):
			l.problem(r.line, "it has %d cells, and the header %d: put quotes around a cell with several values", len(r.cells),
				len(header))
		case !slices.Equal(r.cells, header):
			l.addRow(r, header)
		}
	}
}

// addRow adds a row below a header.
func (l *List) addRow(r row, header []string) {
	values := map[string]string{}
	for i, cell := range r.cells {
		if column := columnOf(header[i]); column != "" && cell != "" && values[column] == "" {
			values[column] = cell
		}
	}
	s := Server{Name: values["name"], Host: cmp.Or(values["ip"], values["host"]), Line: r.line, Labels: values}
	if values["ip"] != "" {
		s.Name = cmp.Or(s.Name, values["host"])
	}
	ports := values["port"]
	for _, column := range []string{"name", "host", "ip", "port"} {
		delete(s.Labels, column)
	}
	l.add(s, ports)
}

// readBare reads rows without a header: a name, a host and ports, some of which may be missing.
func (l *List) readBare(rows []row) {
	for i, r := range rows {
		cells, ports := slices.DeleteFunc(slices.Clone(r.cells), func(c string) bool { return c == "" }), ""
		if words := strings.Fields(cells[0]); len(cells) == 1 && slices.ContainsFunc(words, isIP) {
			cells = words
		}
		for last := len(cells) - 1; last > 0 && isPorts(cells[last]); last-- {
			cells, ports = cells[:last], strings.TrimSuffix(cells[last]+","+ports, ",")
		}
		title := i == 0 && len(r.cells) == 1 && len(rows[len(rows)-1].cells) > 1 && !hasDigit(cells[0]) // or a server?
		switch {
		case len(cells) == 1 && !title:
			l.add(Server{Name: cells[0], Line: r.line}, ports)
		case len(cells) == 2 && isIP(cells[0]) && !isIP(cells[1]):
			l.add(Server{Name: cells[1], Host: cells[0], Line: r.line}, ports)
		case len(cells) == 2 && !isIP(cells[0]) && (strings.ContainsAny(cells[1], ".:") || cells[0] == cells[1]):
			l.add(Server{Name: cells[0], Host: cells[1], Line: r.line}, ports)
		default:
			l.problem(r.line, "%q is not a name, an address and a port: add a header such as name,host,port",
				awa.Clip(strings.Join(cells, ",")))
		}
	}
}

func hasDigit(s string) bool { return strings.ContainsAny(s, "0123456789") }

func isPorts(s string) bool { return hasDigit(s) && strings.Trim(s, "0123456789, ") == "" }

// rowsOf splits a text at the separator that most of its lines have.
func (l *List) rowsOf(text string) (rows []row) {
	l.Format = "one server a line"
	reader, most := csv.NewReader(strings.NewReader(notData.ReplaceAllString(text, "$1"))), 0
	for _, separator := range "\t;|," { // a comma may also be within cells
		having := 0
		for _, line := range l.lines(text) {
			if strings.ContainsRune(quoted.ReplaceAllString(line, ""), separator) {
				having++
			}
		}
		if having > most {
			l.Format, reader.Comma, most = "CSV", separator, having
		}
	}
	reader.FieldsPerRecord, reader.TrimLeadingSpace = -1, reader.Comma != '\t'
	for !l.hopeless() {
		cells, err := reader.Read()
		if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
			l.problem(wrong.StartLine, "%v: correct its quotes", wrong.Err)
			continue
		} else if err != nil {
			break
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		for len(cells) > 0 && cells[len(cells)-1] == "" {
			cells = cells[:len(cells)-1]
		}
		if line, _ := reader.FieldPos(0); len(cells) > 0 {
			rows = append(rows, row{line, cells})
		}
	}
	return rows
}

var (
	// notData matches comments, trailing spaces, and Excel's sep= line. The # in "Rack #3" does not start a comment.
	notData = regexp.MustCompile(`(?m)^[ \t]*#.*|^([^"\n]*?)[ \t]+#[^0-9\n].*| +$|^"?sep=."?$`)
	quoted  = regexp.MustCompile(`"[^"]*"`)
)

// headerOf returns the index of the header row, or -1. Only titles can precede it.
func headerOf(rows []row) int {
	names := false // a row above could be a server
	for i, r := range rows {
		known := 0
		for _, cell := range r.cells {
			if slices.Contains([]string{"name", "host", "ip"}, columnOf(cell)) {
				known++
			}
		}
		switch {
		case slices.ContainsFunc(r.cells, isIP):
			return -1
		case known > 1, known == 1 && (!names || len(r.cells) > len(rows[i-1].cells)):
			return i
		}
		names = names || awa.CheckName(r.cells[0]) == nil
	}
	return -1
}

// columnOf maps a column title to name, host, ip, port, a label key, or "" for anything else. Labels are public, so a
// column of notes or passwords must not become one.
func columnOf(title string) string {
	switch word := strings.ToLower(titleJoints.Replace(title)); word {
	case "name", "node", "nodename", "server", "servername", "device", "devicename", "computer", "computername":
		return "name"
	case "host", "hostname", "fqdn", "dns", "dnsname":
		return "host"
	case "ip", "ipaddress", "ipaddr", "ipv4", "ipv4address", "ipv6", "ipv6address", "address", "addr":
		return "ip"
	case "port", "ports", "tcpport", "sshport":
		return "port"
	case "group", "role", "rack", "site", "location", "env":
		return word
	}
	return ""
}

var titleJoints = strings.NewReplacer(" ", "", "_", "", "-", "")
