// Package inventory reads server lists: /etc/hosts, Ansible inventories, CSV, or one name per line. It detects the
// format and encoding, and knows nothing of the node list. This package is for the agent only.
package inventory

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"are-we-alive/pkg/awa"
)

// MaxSize is the size limit of a list, in bytes.
const MaxSize = 4 << 20

// maxProblems is how many lines an error names.
const maxProblems = 10

// Server is an entry of a list.
type Server struct {
	Name, Host string
	Ports      []awa.Port // nil if the list names none
	Labels     map[string]string
	Groups     []string // all that it belongs to, also through their children, sorted
	Line       int
}

// List is a parsed server list.
type List struct {
	Format  string   // description of the detected format
	Servers []Server // in the order of the file, each name once
	Ignored []string // descriptions of the skipped parts

	byName   map[string]int // index in Servers
	problems []string
}

// Read reads a list and detects its format from the content. The error names up to ten lines that can't be parsed.
func Read(from io.Reader) (*List, error) {
	text, err := readText(from)
	if err != nil {
		return nil, err
	}
	l := &List{byName: map[string]int{}}
	switch {
	case isAnsibleJSON(text):
		l.readAnsibleJSON(text)
	case isAnsibleYAML(text):
		l.readYAML(text)
	case isAnsibleINI(text):
		l.readINI(text)
	case isHosts(text):
		l.readHosts(text)
	default:
		l.readTable(text)
	}
	if len(l.problems) > 0 {
		return nil, fmt.Errorf("read as %s:\n%s", l.Format, strings.Join(l.problems, "\n"))
	}
	if len(l.Servers) == 0 {
		return nil, fmt.Errorf("read as %s, it names no server", l.Format)
	}
	return l, nil
}

// readText returns the text in UTF-8, with Unix line ends and plain blanks. Names are ASCII, so other bytes may stay.
func readText(from io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(from, MaxSize+1))
	if err != nil {
		return "", err
	}
	if len(b) > MaxSize {
		return "", fmt.Errorf("it has more than %d MB: split it", MaxSize>>20)
	}
	decoder := unicode.BOMOverride(transform.Nop)
	switch bytes.IndexByte(b, 0) { // UTF-16 without a byte order mark
	case 0:
		decoder = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()
	case 1:
		decoder = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	}
	if b, _, err = transform.Bytes(decoder, b); err != nil || bytes.IndexByte(b, 0) >= 0 {
		return "", errors.New("it is not a text file: save it as CSV in UTF-8")
	}
	plain := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u00a0", " ", "\ufeff", "", "\u200b", "", "\x1a", "")
	return plain.Replace(strings.ToValidUTF8(string(b), "\ufffd")), nil
}

// comment matches a comment: a # at the start of a word, and the rest of the line.
var comment = regexp.MustCompile(`(^|\s)#.*`)

// lines yields the nonblank lines, without comments, with their line numbers. It stops after maxProblems problems.
func (l *List) lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(text, "\n") {
			line = strings.TrimSpace(comment.ReplaceAllString(line, ""))
			if l.hopeless() || line != "" && !yield(i+1, line) {
				return
			}
		}
	}
}

func (l *List) hopeless() bool { return len(l.problems) >= maxProblems }

func (l *List) problem(line int, format string, args ...any) {
	if !l.hopeless() {
		l.problems = append(l.problems, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
	}
}

// add checks and adds a server, which needs a name or a host. Either may end with :PORT.
func (l *List) add(s Server, ports string) {
	host, port, err := awa.ParseAddr(cmp.Or(s.Host, s.Name), 0)
	if s.Name == "" || s.Host == "" {
		s.Name = strings.Trim(strings.ReplaceAll(host, ":", "-"), "-.") // a name can't have the colons of IPv6
	}
	if s.Host = host; port != 0 {
		s.Ports = []awa.Port{port}
	}
	if err == nil && ports != "" {
		s.Ports, err = awa.ParsePorts(ports)
	}
	err = cmp.Or(err, awa.CheckName(s.Name), awa.CheckReachable(host), awa.CheckLabels(s.Labels))
	i, known := l.byName[awa.NameKey(s.Name)]
	switch {
	case err != nil:
		l.problem(s.Line, "%v", err)
	case known && (!strings.EqualFold(l.Servers[i].Host, host) || !slices.Equal(l.Servers[i].Ports, s.Ports)):
		l.problem(s.Line, "%s has another address or port in line %d: keep one of them", s.Name, l.Servers[i].Line)
	case known:
	case len(l.Servers) == awa.MaxNodes:
		l.problem(s.Line, tooMany, awa.MaxNodes)
	default:
		l.byName[awa.NameKey(s.Name)] = len(l.Servers)
		l.Servers = append(l.Servers, s)
	}
}

const tooMany = "a cluster can have at most %d nodes: shorten the list"

func isIP(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}
