package server

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

var update = flag.Bool("update", false, "write the golden files again")

// oneLine shortens a request for a golden file.
func oneLine(request string) string {
	short := strings.NewReplacer(" HTTP/1.1\r\nHost: n1", "", ourAgent, "(our agent)", "\r\n\r\n", " ", "\r\n", " | ")
	line := strconv.Quote(strings.TrimSpace(fmt.Sprintf("%.160s", short.Replace(request))))
	return strings.NewReplacer(`\"`, `"`, `\\`, `\`).Replace(line[1 : len(line)-1])
}

// TestHandler_wire pins the exact answers. Clients of the original program depend on those without /v1.
func TestHandler_wire(t *testing.T) {
	held := fmt.Sprintf(`{"id":2,"action":"CREATE","data":%q}`, newFake(t).changes[1].Data)
	var all strings.Builder
	for _, request := range slices.Concat(
		expand(get("/@"), "ping", "status"),
		expand(get("/sync?state=@"), "-1", "0", "1", "0&limit=1", "2", "9223372036854775807"),
		posts("/push", []string{held, pushNext,
			`{"id":3,"action":"UPDATE","data":"{\"id\":2,\"name\":\"n2\",\"host\":\"h\",\"port\":7}"}`}),
		expand(get("/v1/@"), "status", "nodes", "changes?since=1", "view", "availability"),
		[]string{get("/v1/sent?channel=a")},
		expand(get("/v1/events?@"), "since=2026-11-23T18:00:00Z&node=N2&limit=5&after=6", "node=n1"),
		expand(get("/v1/outages?@"), "node=n2&limit=5", "node=n1&limit=1000"),
		posts("/v1/probe", []string{`{"nodes":[2,1,4711],"within_ms":900}`, `{"nodes":[4711]}`}),
		posts("/v1/notify", []string{exampleNotice}, ourAgent),
		posts("/v1/goodbye", []string{`{"reason":"service"}`}, ourAgent),
		posts("/v1/changes", []string{deleteN2,
			`{"action":"CREATE","data":{"name":"n3","host":"fe80::1","port":7,"labels":{"role":"db"},"x":[1]}}`,
			`{"action":"UPDATE","data":{"id":2,"name":"N2","host":"10.0.0.2","port":"1"}}`}),
	) {
		addr, _ := serve(t, newFake(t), nil)
		fmt.Fprintf(&all, "%s\n\t%s\n", oneLine(request), roundTrip(t, addr, request))
	}
	testaid.Golden(t, "testdata/answers.golden", all.String(), *update)
}

// Bad requests change nothing and are not logged. The golden file has each refusal with its requests below it.
func TestHandler_badInput(t *testing.T) {
	agent := newFake(t)
	addr, log := serve(t, agent, nil)
	before := agent.state()
	refused := map[string]string{}
	for _, request := range badRequests() {
		r := roundTrip(t, addr, request)
		if r.StatusCode < 400 || !utf8.ValidString(r.body) || agent.state() != before || log.String() != "" {
			t.Fatalf("%s: %s\nthe list: %s\nthe log: %s", oneLine(request), r, agent.state(), log)
		}
		refused[r.String()] += "\t" + oneLine(request) + "\n"
	}
	var all strings.Builder
	for _, answer := range slices.Sorted(maps.Keys(refused)) {
		all.WriteString(answer + "\n" + refused[answer])
	}
	testaid.Golden(t, "testdata/refusals.golden", all.String(), *update)
}

// An agent that has not joined yet answers pings, but refuses calls that need a list.
func TestHandler_noList(t *testing.T) {
	agent := newFake(t)
	agent.self.Cluster = ""
	agent.self.History = awa.History{}
	agent.err = awa.NotJoined("n1")
	addr, _ := serve(t, agent, nil)
	want := refusal(503, "not_joined", "agent n1 has no node list yet: ask another agent, or wait until it has joined")
	for _, request := range append(expand(get("@"), longTargets...), get("/v1/events"), get("/v1/availability"),
		post("/push", pushNext), post("/v1/changes", deleteN2), post("/v1/goodbye", `{"reason":"signal"}`, anyAgent),
		post("/v1/raft", "", upgrade, anyAgent)) {
		if r := roundTrip(t, addr, request); r.String() != want {
			t.Errorf("%s = %s, want %s", oneLine(request), r, want)
		}
	}
	if r := roundTrip(t, addr, get("/ping")); r.StatusCode != 200 || !strings.Contains(r.body, `"cluster":"","history":""`) {
		t.Errorf("ping: %s", r)
	}
}

// No status has the channels of any agent, whether its node is online or not.
func TestHandler_statusWithoutChannels(t *testing.T) {
	agent := newFake(t)
	self := agent.Self()
	self.Channels = []awa.Channel{{ID: "a"}}
	self.DroppedChannels = []string{"b"}
	for i := range agent.status.Nodes {
		agent.status.Nodes[i].Self = &self
	}
	agent.status.Nodes[1].Verdict = awa.Mismatch
	addr, _ := serve(t, agent, nil)
	for _, target := range []string{"/status", "/v1/status", "/v1/view"} {
		r := roundTrip(t, addr, get(target))
		if !strings.Contains(r.body, self.Instance) || strings.Contains(r.body, "channels") {
			t.Errorf("%s must have the ping answers without their channels: %s", target, r)
		}
	}
	if len(self.Channels) != 1 || len(self.DroppedChannels) != 1 {
		t.Error("the agent's own status has lost its channels")
	}
}

// longTargets are the URLs whose answers grow with the list.
var longTargets = []string{"/status", "/v1/status", "/v1/view", "/v1/nodes", "/sync?state=-1", "/v1/changes"}

var internalError = refusal(500, "internal", "the agent failed to handle this request: see its log")

// An agent's errors are sent as refusals, and only internal errors are logged. TestDocument_http covers the HTTP status
// of each code.
func TestHandler_refusals(t *testing.T) {
	for want, err := range map[string]error{
		refusal(503, "no_majority", "so it is"):     awa.Faultf(awa.ErrNoMajority, "so it is"),
		refusal(409, "conflict", "do it: so it is"): fmt.Errorf("do it: %w", awa.Faultf(awa.ErrConflict, "so it is")),
		refusal(500, "damaged", "so it is"):         awa.Faultf(awa.ErrDamaged, "so it is"),
		internalError:                               errors.New("write /var/x: no space left on device"),
	} {
		agent := newLargeFake(t, 700)
		agent.err = err
		addr, log := serve(t, agent, nil)
		for _, request := range append(expand(get("@"), longTargets...), post("/v1/changes", deleteN2),
			post("/v1/notify", exampleNotice, ourAgent)) {
			r := roundTrip(t, addr, request)
			if r.String() != want || strings.Contains(log.String(), err.Error()) != (r.StatusCode == 500) {
				t.Errorf("%s: %s\nwant %s\nthe log: %s", oneLine(request), r, want, log)
			}
		}
	}
}

// panickingAgent simulates a bug in the agent.
type panickingAgent struct{ Agent }

func (panickingAgent) Self() awa.Self { panic("index out of range") }

func TestHandler_panic(t *testing.T) {
	addr, log := serve(t, panickingAgent{newFake(t)}, nil)
	reader := bufio.NewReader(send(t, addr, get("/ping")+get("/v1/status")))
	first, next := readReply(t, reader, "GET"), readReply(t, reader, "GET")
	if first.String() != internalError || next.StatusCode != 200 {
		t.Errorf("%s, then %s", first, next)
	}
	if text := log.String(); !strings.Contains(text, "index out of range") || !strings.Contains(text, "/ping") {
		t.Errorf("logged:\n%s", text)
	}
}
