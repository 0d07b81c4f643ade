package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
)

// refused checks a refusal: its status, and that its body is one JSON object
// of a sentence and a code. It returns both.
func refused(t *testing.T, r *http.Response, status int) (code, text string) {
	t.Helper()
	var b struct {
		Error string
		Code  string
	}
	body := bodyOf(r)
	if err := json.Unmarshal([]byte(body), &b); err != nil || !utf8.ValidString(body) {
		t.Fatalf("%d with a body that is not JSON (%v): %.200q", r.StatusCode, err, body)
	}
	if r.StatusCode != status || r.Header.Get("Content-Type") != "application/json" || b.Error == "" || b.Code == "" {
		t.Errorf("%d %s\n%s\nwant %d", r.StatusCode, r.Header.Get("Content-Type"), body, status)
	}
	return b.Code, b.Error
}

func TestHandler_badInput(t *testing.T) {
	agent := newFake(t)
	addr, log := serve(t, agent, nil)
	before := agent.state()
	for _, bad := range BadRequests() {
		t.Run(bad.Name, func(t *testing.T) {
			own := strings.NewReplacer("CLUSTER", testCluster, "HISTORY", testHistory, "OWNUID", testUID)
			r := talk(t, addr, own.Replace(bad.Raw), false, "POST")[0]
			code, text := refused(t, r, bad.Status)
			if want := own.Replace(bad.Text); code != bad.Code || text != want {
				t.Errorf("code %s: %s\nwant %s: %s", code, text, bad.Code, want)
			}
			if after := agent.state(); after != before {
				t.Errorf("it changed the list from\n%s\nto\n%s", before, after)
				before = after
			}
		})
	}
	if text := log.String(); text != "" {
		t.Errorf("a client's mistakes are logged:\n%s", text)
	}
}

// TestHandler_noList has an agent that has not joined yet refuse what needs
// a list, and answer pings.
func TestHandler_noList(t *testing.T) {
	agent := newFake(t)
	agent.self.Cluster, agent.self.History, agent.self.Leader = "", awa.History{}, ""
	agent.err = &awa.Fault{Code: awa.ErrNotJoined, Text: "agent n1 has no node list yet: ask another agent, or " +
		"wait until it has joined"}
	addr, _ := serve(t, agent, nil)
	for name, raw := range map[string]string{
		"status":    message("GET", "/status", ""),
		"sync":      message("GET", "/sync?state=-1", ""),
		"push":      message("POST", "/push", `{"id":3,"action":"DELETE","data":"{\"id\":2}"}`),
		"v1 status": message("GET", "/v1/status", ""),
		"changes":   message("GET", "/v1/changes", ""),
		"edit":      message("POST", "/v1/changes", `{"action":"DELETE","data":{"id":2}}`),
		"events":    message("GET", "/v1/events", ""),
		"shares":    message("GET", "/v1/availability", ""),
		"goodbye":   message("POST", "/v1/goodbye", `{"reason":"signal"}`, "Awa-Uid: x", "Awa-State: 0"),
		"raft":      message("POST", "/v1/raft", "", "Connection: Upgrade", "Upgrade: awa-raft/1", "Awa-Uid: x", "Awa-State: 0"),
	} {
		t.Run(name, func(t *testing.T) {
			code, text := refused(t, talk(t, addr, raw, false, "POST")[0], 503)
			if want := "agent n1 has no node list yet: ask another agent, or wait until it has joined"; code != "not_joined" ||
				text != want {
				t.Errorf("code %s: %s", code, text)
			}
		})
	}
	if r := talk(t, addr, message("GET", "/ping", ""), false, "GET")[0]; r.StatusCode != 200 ||
		!strings.Contains(bodyOf(r), `"cluster":"","history":""`) {
		t.Errorf("ping: %d %s", r.StatusCode, bodyOf(r))
	}
}

// TestServer_bombs sends JSON that is nested without end, or is made of
// nothing but empty elements, in as large a body as is taken: a stack that
// overflows would end the process.
func TestServer_bombs(t *testing.T) {
	agent := newFake(t)
	addr, _ := serve(t, agent, nil)
	before := agent.state()
	fill := func(begin, more string) string {
		return begin + strings.Repeat(more, (1<<20-len(begin))/len(more))
	}
	for name, body := range map[string]string{
		"arrays":              fill("", "["),
		"objects":             fill("", `{"a":`),
		"arrays in nodes":     fill(`{"nodes":`, "["),
		"arrays in data":      fill(`{"action":"CREATE","data":`, "["),
		"objects in data":     fill(`{"action":"CREATE","data":`, `{"a":`),
		"arrays in an action": fill(`{"action":`, "["),
		"empty elements":      fill(`{"nodes":[0`, ",{}"),
		"the same key":        fill(`{"id":1`, `,"id":1`),
		"a long number":       fill(`{"id":`, "9"),
	} {
		for _, path := range []string{"/v1/changes", "/push", "/v1/probe"} {
			t.Run(name+" to "+path, func(t *testing.T) {
				resp, err := http.Post("http://"+addr+path, "application/json", strings.NewReader(body))
				testaid.NoError(t, err)
				defer resp.Body.Close()
				text, err := io.ReadAll(resp.Body)
				if err != nil || resp.StatusCode != http.StatusBadRequest || len(text) > 1000 {
					t.Errorf("%v, %d %.300s", err, resp.StatusCode, text)
				}
			})
		}
	}
	if after := agent.state(); after != before {
		t.Errorf("the list is now\n%s", after)
	}
	if resp, err := http.Get(fmt.Sprintf("http://%s/ping", addr)); err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("a ping after all that: %v", err)
	} else {
		resp.Body.Close()
	}
}
