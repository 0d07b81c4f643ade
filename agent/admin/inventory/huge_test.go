package inventory

import (
	"fmt"
	"strings"
	"testing"
)

// numbered returns count lines, each with its number in place of the %d in format.
func numbered(format string, count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, format+"\n", i)
	}
	return b.String()
}

func TestRead_refusesAHugeFileUnparsed(t *testing.T) {
	const count = 100_000
	for name, test := range map[string]struct{ text, want string }{
		"URLs":            {numbered("https://www.example.test/page/%d", count), "it has 100000 URLs"},
		"a table of URLs": {"name,url\n" + numbered("s%d,https://a.test/%[1]d", count), "it has 100000 URLs"},
		"names":           {numbered("server%d.rack7.north.example.test", count), "it has 100000 entries"},
		"one line":        {strings.Repeat("a b,", count), "its first line has more than 64 KB"},
		"a log":           {numbered("Jan 5 app[%d]: a line of a log", count), "and has errors"},
	} {
		if _, err := Read(strings.NewReader(test.text)); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}
}

func TestOptions_refuseHuge_acceptsLongLists(t *testing.T) {
	const count = maxEntryLines + 1
	for name, text := range map[string]string{
		"blocked names":      numbered("0.0.0.0 ads%d.test", count) + "10.0.0.1 db1",
		"comments":           "name,url\n" + numbered("# https://old.test/%d", count) + "a,https://a.test/",
		"empty rows":         "name,ip\ndb1,10.0.0.1\n" + strings.Repeat(",,,,,,,,\n", count),
		"variables":          "all:\n  vars:\n" + numbered("    v%d: 1", count) + "  hosts:\n    web1:\n",
		"servers with links": "name,host,url\n" + numbered("sw%d,sw%[1]d.test,https://box.test/dcim/devices/%[1]d/", 6000),
	} {
		if err := (Options{}).refuseHuge(text); err != nil || len(text) < hugeSize {
			t.Errorf("%s: got %v for %d bytes, want no error for a huge text", name, err, len(text))
		}
	}
}
