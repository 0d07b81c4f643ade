package documents

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/packaging/manual"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// TestHTTPDocument sends the requests in docs/reference/http-api.md to an agent, in order, and compares the
// responses with the documented ones. -update rewrites them.
func TestHTTPDocument(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	path := filepath.Join("../..", "docs", "reference", "http-api.md")
	document, err := manual.ReadDocument(path)
	testaid.NoError(t, err)
	source, err := os.ReadFile(path)
	testaid.NoError(t, err)
	d := newDocumentCluster(t)
	blocks, tried := document.Code(), 0
	for i, request := range blocks {
		if request.Lang != "http" {
			continue
		}
		tried++
		answer := blocks[i+1]
		adds := strings.HasPrefix(request.Text, "POST /v1/changes")
		if adds {
			d.awaitSweep()
		}
		got := d.send(request.Text)
		if *update {
			source = bytes.Replace(source, []byte(request.Text+"```\n\n```"+answer.Lang+"\n"+answer.Text), []byte(
				request.Text+"```\n\n```"+answer.Lang+"\n"+folded(got)), 1)
		} else if want := indented([]byte(answer.Text)); masked(got) != masked(want) {
			t.Errorf("%s\nis answered with\n%s\nand the document says\n%s\n%s", request.Text, got, want,
				difference([]byte(masked(got)), []byte(masked(want))))
		}
		if adds {
			d.awaitOffline("db2")
		}
	}
	if tried < 11 {
		t.Errorf("only %d requests were tried", tried)
	}
	if *update {
		testaid.NoError(t, os.WriteFile(path, source, 0o644))
	}
}

// documentCluster is the cluster that the document describes. Requests go to web1. Apart from names
// and roles, it uses the test defaults.
type documentCluster struct {
	*rig.Cluster
	web       string // address of web1's second port
	addresses *strings.Replacer
}

func newDocumentCluster(t *testing.T) *documentCluster {
	d := &documentCluster{Cluster: &rig.Cluster{T: t}}
	var inDocument []string
	for i, name := range []string{"web1", "web2", "db1"} {
		how := []string{"--first", "--web", "127.0.0.1:0", "--watch", "1s"} // see awaitSweep
		if i > 0 {
			how = []string{"--join", d.Agents[0].Addr()}
		}
		a := rig.NewAgent(t, name, append(how, "--label", "role="+strings.TrimRight(name, "12"))...)
		a.Start()
		d.Agents = append(d.Agents, a)
		d.AwaitNodes(i + 1)
		inDocument = append(inDocument, a.Addr(), fmt.Sprintf("10.0.0.%d:25483", i+1))
	}
	inDocument = append(inDocument, "127.0.0.1:1", "10.0.0.4:25483")
	d.addresses = strings.NewReplacer(inDocument...)
	a := d.Agents[0]
	d.web = a.Log.Wait(t, 30*time.Second, func(l program.LogLine) bool { return l.Msg == "web port open" }, a.Ended).Addr
	d.AwaitVoters(3)
	return d
}

// awaitSweep waits until web1 has just finished a sweep. A node added now has its event, and is
// known to the others, before web1 probes it and asks for their opinion.
func (d *documentCluster) awaitSweep() {
	d.T.Helper()
	before := ""
	testaid.Await(d.T, 30*time.Second, func() error {
		st, err := d.Agents[0].Status(true)
		if err == nil && (before == "" || st.SweptAt == before) {
			before, err = st.SweptAt, errors.New("there was no further sweep")
		}
		return err
	})
}

// awaitOffline waits until web1 has seen that a node is offline.
func (d *documentCluster) awaitOffline(node string) {
	d.T.Helper()
	testaid.Await(d.T, 30*time.Second, func() error {
		b, err := d.Agents[0].Get("/v1/events?node=" + node)
		if err == nil && !bytes.Contains(b, []byte(`"event":"offline"`)) {
			err = fmt.Errorf("the events are %s", b)
		}
		return err
	})
}

// send sends a request, and returns the answer as the document shows it.
func (d *documentCluster) send(text string) string {
	d.T.Helper()
	// In a URL, so in host and port of JSON.
	text = strings.ReplaceAll(text, `"host": "10.0.0.4", "port": "25483"`, `"host": "127.0.0.1", "port": "1"`)
	line, rest, _ := strings.Cut(text, "\n")
	method, target, _ := strings.Cut(line, " ")
	head, body, _ := strings.Cut(rest, "\n\n")
	if head, body = strings.TrimSuffix(head, "\n"), strings.TrimSuffix(body, "\n"); strings.HasPrefix(rest, "\n") {
		head, body = "", strings.Trim(rest, "\n")
	}
	address := d.Agents[0].Addr()
	if path, web := strings.CutPrefix(target, ":web"); web {
		target, address = path, d.web
	}
	req, err := http.NewRequestWithContext(d.T.Context(), method, "http://"+address+target, strings.NewReader(body))
	testaid.NoError(d.T, err)
	for h := bufio.NewScanner(strings.NewReader(head)); h.Scan(); {
		name, value, _ := strings.Cut(h.Text(), ": ")
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(req)
	testaid.NoError(d.T, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	testaid.NoError(d.T, err)
	answer := indented(b)
	if method == http.MethodGet {
		answer = firstOnly(answer)
	}
	return d.withDocumentAddresses(answer)
}

// indented returns JSON with one value on each line, and any other text as it is.
func indented(b []byte) string {
	var pretty bytes.Buffer
	if json.Indent(&pretty, b, "", "  ") == nil {
		b = pretty.Bytes()
	}
	return strings.TrimSpace(string(b)) + "\n"
}

var (
	innermost = regexp.MustCompile(`(?m)^.*[{\[]\n(?:.*[^{\[\n]\n)+? *[}\]]`)
	lineBreak = regexp.MustCompile(`\n *`)
)

// folded returns indented JSON with each innermost object and array on one line, if it fits a man page.
func folded(answer string) string {
	const columns = 72
	return innermost.ReplaceAllStringFunc(answer, func(lines string) string {
		if line := lineBreak.ReplaceAllString(strings.ReplaceAll(lines, ",\n", ", \n"), ""); len(line) <= columns {
			return line
		}
		return lines
	})
}

// firstOnly returns indented JSON with only the first object of its list of nodes or targets, as the document shows it.
func firstOnly(answer string) string {
	for _, indent := range []string{"  ", "    "} {
		from := strings.Index(answer, "\n"+indent+"},\n"+indent+"{")
		if from < 0 {
			continue
		}
		if length := strings.Index(answer[from:], "\n"+indent+"}\n"+indent[2:]+"]"); length > 0 {
			answer = answer[:from] + answer[from+length:]
		}
	}
	return answer
}

var hostAndPort = regexp.MustCompile(`("host\\?": ?\\?")([^"\\]*)(\\?",\s*\\?"port\\?": ?\\?")(\d+)`)

// withDocumentAddresses replaces the addresses in a response with the document's.
func (d *documentCluster) withDocumentAddresses(text string) string {
	text = hostAndPort.ReplaceAllStringFunc(text, func(s string) string {
		m := hostAndPort.FindStringSubmatch(s)
		host, port, _ := strings.Cut(d.addresses.Replace(m[2]+":"+m[4]), ":")
		return m[1] + host + m[3] + port
	})
	for _, r := range random {
		text = r.pattern.ReplaceAllString(text, r.with)
	}
	return d.addresses.Replace(text)
}

// random replaces the test agents' random values with the document's fixed ones.
var random = []replacement{
	{regexp.MustCompile(`(?m)^ *"build": .*\n`), ""}, // only a development build has it
	{regexp.MustCompile(`"web_port": "\d+"`), `"web_port": "25484"`},
	{regexp.MustCompile(`([0-9a-f]{2}:){5}[0-9a-f]{2}`), "52:54:00:12:34:56"}, // address of a network card
	{regexp.MustCompile(`("__meta_awa_host": )"127.0.0.1"(,\s*"__meta_awa_id": "(\d)")`), `$1"10.0.0.$3"$2`},
	{regexp.MustCompile(`"__meta_awa_port": "\d+"`), `"__meta_awa_port": "25483"`},
}

type replacement struct {
	pattern *regexp.Regexp
	with    string
}

// masks hides the values that vary between responses.
var masks = []replacement{
	{regexp.MustCompile(`(?m)^.*"skew(_error)?_ms": .*\n`), ""}, // omitted if 0
	{regexp.MustCompile(`"(\w+_m?s|log_index|log_term|index|term|newest|through|time|started|booted|led|since)": [\d.e-]+`),
		`"$1": 0`},
	{regexp.MustCompile(`"id": ([5-9]|\d{2,})`), `"id": 0`}, // of an event
	{regexp.MustCompile(`\b[0-9a-f]{16,}\b|\b1-[0-9a-f]{16,}\b`), "HEX"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z`), "TIME"},
	{regexp.MustCompile(`(?m)^(\s*)\d+,$`), "${1}N,"}, // index and term in an array
}

func masked(text string) string {
	for _, m := range masks {
		text = m.pattern.ReplaceAllString(text, m.with)
	}
	return voters.ReplaceAllStringFunc(text, func(list string) string { // in the order in which they became voters
		names := strings.Fields(strings.ReplaceAll(list, ",", " "))
		slices.Sort(names)
		return strings.Join(names, " ")
	})
}

var voters = regexp.MustCompile(`"voters": \[[^\]]*\]`)

// difference shows two texts, starting where they first differ.
func difference(a, b []byte) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	show := func(b []byte) string { return fmt.Sprintf("%.300s", b[min(max(0, n-50), len(b)):]) }
	return fmt.Sprintf("…%s\n…%s", show(a), show(b))
}
