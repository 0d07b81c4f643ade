// With the race detector, sync.Pool drops items at random, so encoding/json allocates twice as much.

//go:build !race

package api

import (
	"fmt"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// repeated returns n copies of an element, separated by commas.
func repeated(element string, n int) string { return strings.Repeat(element+",", n-1) + element }

// numbered returns n elements, separated by commas. Each has its number, from 1, in place of the @ in pattern.
func numbered(pattern string, n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.ReplaceAll(pattern, "@", fmt.Sprint(i+1))
	}
	return strings.Join(all, ",")
}

// arrayPlaces has, by call, the answers with an @ where an array is decoded.
var arrayPlaces = map[string][]string{
	"GET /ping": {
		`{"status":{"checks":@}}`, `{"status":{"channels":@}}`, `{"status":{"voters":{"uids":@}}}`,
		`{"status":{"loss":{"paths":@}}}`, `{"status":{"echoes":{"lossy":@}}}`,
	},
	"GET /v1/status": {
		`{"nodes":@}`, `{"health":@}`, `{"voters":@}`, `{"nodes":[{"checks":@}]}`, `{"nodes":[{"configured":@}]}`,
		`{"nodes":[{"status":{"checks":@}}]}`, `{"NODES":@}`, `{"\u006eodes":@}`, `{"nodeſ":@}`,
		`{"a":"\"[\\","b":[{"]":"}"}], "nodes" : @}`, `{"nodes":@`,
	},
	"GET /v1/view":         {`{"nodes":@}`},
	"GET /v1/nodes":        {`{"nodes":@}`, `{"nodes":[{"configured":@}]}`},
	"POST /v1/probe":       {`{"nodes":@}`},
	"GET /sync":            {`@`, `[@]`},
	"GET /v1/changes":      {`{"changes":@}`, `{"changes":[{"id":3,"action":"CREATE","data":{"id":7,"configured":@}}]}`},
	"POST /v1/changes":     {`{"node":{"configured":@}}`},
	"GET /v1/events":       {`{"events":@}`},
	"GET /v1/outages":      {`{"outages":@}`, `{"shares":@}`},
	"GET /v1/availability": {`{"nodes":@}`, `{"nodes":[{"shares":@}]}`},
}

// assertRefusedCheaply fails unless the call refuses the body, and allocates in proportion to it. The factor is what
// the shortest valid nodes take, with the garbage from growing the body and the slices.
func assertRefusedCheaply(t *testing.T, call, body string) {
	t.Helper()
	const factor = 100
	c := allCalls[call]
	c.runAgainst(c.answerWith(c.body)) // compiles the decoder
	raw := c.answerWith(body)
	var err error
	used := allocated(func() { _, _, err = c.runAgainst(raw) })
	if !isNoAgent(err, "") || used > factor*len(raw) {
		t.Errorf("%s with %.60s: allocated %d times its size, error %v", call, body, used/len(raw), err)
	}
}

func TestClient_memory_tinyElements(t *testing.T) {
	for call, places := range arrayPlaces {
		for _, place := range places {
			for _, element := range []string{`{}`, `[]`, `0`, `""`, `null`} {
				array := "[" + repeated(element, 60_000/len(element+",")) + "]"
				assertRefusedCheaply(t, call, strings.Replace(place, "@", array, 1))
			}
		}
	}
}

func TestClient_memory_manyShortContainers(t *testing.T) {
	for _, body := range []string{
		`{"nodes":[` + repeated(`{"checks":[`+repeated("0", 65)+`]}`, 1000) + `]}`,
		`{"nodes":[` + repeated(`{"status":{}}`, 10_000) + `]}`,
		`{"nodes":[` + numbered(`{"labels":{"@":""}}`, 10_000) + `]}`,
		`{"nodes":[{"labels":{` + numbered(`"@":""`, 20_000) + `}}]}`,
		`{"nodes":[{` + numbered(`"@":0`, 20_000) + `}]}`,
		`{"nodes":[{` + repeated(`"status":null,"status":{}`, 10_000) + `}]}`,
		`{` + repeated(`"nodes":null,"nodes":[`+repeated("{}", 100)+`]`, 1000) + `}`,
	} {
		assertRefusedCheaply(t, "GET /v1/status", body)
		assertRefusedCheaply(t, "GET /v1/nodes", body)
	}
}

func TestClient_memory_namesTheCause(t *testing.T) {
	const want = "its answer has too many elements: more than the 40000 of a full node list"
	c := allCalls["GET /v1/status"]
	for _, body := range []string{
		`{"nodes":[` + repeated("{}", awa.MaxRead+1) + `]}`,
		`{"nodes":[` + repeated("{}", 4_000_000/3) + `]}`,
		`{"health":[` + repeated("{}", 4_000_000/3) + `]}`,
		`{"agent":"n1","nodes":[` + numbered(shortestNode, awa.MaxRead+1) + `]}`,
	} {
		if _, _, err := c.runAgainst(c.answerWith(body)); !isNoAgent(err, want) {
			t.Errorf("call answered with %.40s: %v, want the error %q", body, err, want)
		}
	}
}

const shortestNode = `{"id":@,"name":"a","host":"a","port":1,"verdict":"x"}`

func TestClient_memory_acceptsValidAnswers(t *testing.T) {
	with := func(keys string) string { return strings.TrimSuffix(shortestNode, "}") + "," + keys + "}" }
	status := func(node string, n int) string { return `{"agent":"n1","nodes":[` + numbered(node, n) + `]}` }
	list := func(node string, n int) string { return `{"cluster":"c","nodes":[` + numbered(node, n) + `]}` }
	labels := `"labels":{` + numbered(`"@":""`, awa.MaxLabels) + `}`
	condition := `{"code":"BEHIND","agent":"a","text":"a is behind"}`
	for name, test := range map[string]struct{ call, body string }{
		"longest status": {"GET /v1/status", status(with(`"status":{"name":"a","uid":"a"}`), awa.MaxRead)},
		"longest list":   {"GET /v1/nodes", list(shortestNode, awa.MaxRead)},
		"empty labels":   {"GET /v1/nodes", list(with(labels), 100)},
		"braces in text": {"GET /v1/status", status(with(`"error":"`+strings.Repeat(`[{},\"`, 20_000)+`"`), 2)},
		"unknown array":  {"GET /v1/status", status(with(`"new":[`+repeated("{}", 2*awa.MaxRead)+`]`), 1)},
		"extra array":    {"GET /v1/nodes", list(with(`"new":[`+repeated("0", 8000)+`]`), 10)},
		"many conditions": {"GET /v1/status",
			`{"agent":"n1","health":[` + repeated(condition, 3*awa.MaxRead) + `]}`},
	} {
		c := allCalls[test.call]
		if _, _, err := c.runAgainst(c.answerWith(test.body)); err != nil {
			t.Errorf("%s: the call returned %v, want no error", name, err)
		}
	}
}

// At its byte limit, a status has room for the densest valid nodes, but for less than a short one in proportion.
func TestMeasure_fullAnswer(t *testing.T) {
	testaid.Slow(t)
	dense := `{"id":1,"name":"a","host":"a","port":1,"verdict":"x","labels":{` + numbered(`"@":""`, awa.MaxLabels) +
		`},"member_of":[` + repeated(`"a"`, awa.MaxGroups) + `],"status":{"name":"a","uid":"a","sees":[` +
		numbered("@", 200) + `]}}`
	thin := `{"checks":[` + repeated(`{"a":0}`, 200) + `]}`
	for node, want := range map[string]error{dense: nil, thin: wire.ErrTooThin} {
		body := `{"nodes":[` + repeated(node, awa.MaxRead) + `]}`
		if _, err := wire.Measure([]byte(body), new(wire.StatusBody)); err != want {
			t.Errorf("%.40s: got %v, want %v", node, err, want)
		}
	}
}
