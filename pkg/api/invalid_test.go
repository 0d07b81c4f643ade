package api

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// The client rejects answers that are well-formed but have invalid content. The caller gets only a printable error that
// names the problem. The tests of pkg/awa cover the valid values of each field.
func TestClient_invalidAnswers(t *testing.T) {
	long := strings.Repeat("9", 20<<10)
	for _, test := range []struct{ call, old, new, field string }{
		{"GET /ping", `"version":"0.1.0"`, `"version":"` + long + `"`, "version"},
		{"GET /ping", `"version":"0.1.0"`, `"version":"\u001b[2J"`, "version"},
		{"GET /ping", `"name":"n1"`, `"name":["n1"]`, "name"},
		{"GET /ping", `"db_state":2`, `"db_state":18446744073709551616`, ""},
		{"GET /ping", `"db_state":2`, `"db_state":2,"db_state":9223372036854775808`, "db_state"},
		{"GET /ping", `"time_ms":1795423597123`, `"time_ms":1e300`, ""},
		{"GET /ping", `"history":"1-abc71fa72cf3fd26"`, `"history":"18446744073709551615-ab"`, ""},
		{"GET /ping", `"history":"1-abc71fa72cf3fd26"`, `"history":"1-\u001b[2J"`, ""},
		{"GET /ping", `"uid":"` + testUID + `"`, `"uid":""`, ""},
		{"GET /v1/events", `"event":"offline"`, `"event":"\u001b"`, "event"},
		{"GET /v1/events", `"lasted_s":1.5`, `"lasted_s":1e300`, ""},
		{"GET /v1/events", `"at":"2026-`, `"at":"0001-`, "at is in the year 1"},
		{"GET /v1/availability", `"online_s":1,`, `"online_s":3,`, "online_s"},
		{"GET /v1/outages", `"kind":"planned"`, `"kind":"\u001b"`, "kind"},
		{"GET /v1/outages", `"to":"2026-`, `"to":"2025-`, "before it begins"},
		{"GET /v1/outages", `"online_s":1,`, `"online_s":3,`, "online_s"},
		{"GET /v1/availability", `"name":"n7"`, `"name":"\u001b"`, ""},
		{"GET /v1/status", `"agent":"n1"`, `"agent":""`, ""},
		{"GET /v1/status", `"took_ms":2.5`, `"took_ms":1e308`, "took_ms"},
		{"GET /v1/status", `"took_ms":2.5`, `"took_ms":-1e308`, "took_ms"},
		{"GET /v1/view", `"port":"25483"`, `"port":"0"`, ""},
		{"GET /v1/view", `"changed":3`, `"changed":3,"rtt_ms":1e308`, "rtt_ms"},
		{"GET /v1/view", `"status":null`, `"status":{"uid":"u","name":"n1","version":"\u001b"}`, "version"},
		{"GET /v1/nodes", goodNodes, `{}`, ""},
		{"GET /v1/nodes", goodNodes, `<html>`, ""},
		{"GET /v1/nodes", `}]`, `},` + goodNode + `]`, ""},
		{"GET /v1/nodes", `}]`, `},{"id":1,"name":"n1","host":"h","port":1,"changed":2}]`, ""},
		{"GET /v1/nodes", `"id":7`, `"id":0`, ""},
		{"GET /v1/nodes", `n7`, `\u001b[2J`, "name"},
		{"GET /v1/nodes", `10.0.0.7`, `a b`, "host"},
		{"GET /v1/nodes", `"port":"25483",`, ``, "port"},
		{"GET /v1/nodes", `"changed"`, `"labels":{"a":"\u0007"},"changed"`, "label"},
		{"POST /v1/probe", `"id":7`, `"id":8`, "node 8 was not asked"},
		{"POST /v1/probe", `"rtt_ms":1.5`, `"rtt_ms":1e308`, "rtt_ms"},
		{"GET /sync", `[3,`, `[4,`, "got change 4, expected change 3"},
		{"GET /sync", `\"port\":\"25483\"`, `\"port\":\"25483\",\"x\":\"` + strings.Repeat("x", awa.MaxData) + `\"`,
			"change 3"},
		{"GET /sync", `,9,2,"k"]`, `,9,2,"k"],[4,"DELETE","{\"id\":7}"]`, "2 changes"},
		{"GET /sync", "Awa-State: 3", "Awa-State: 2", "is at change 2"},
		{"GET /sync", "Awa-State: 3", "Awa-State: x", "Awa-State"},
		{"GET /sync", "Awa-History: 1-ab", "Awa-History: 1", "history"},
		{"GET /v1/changes", `"id":3`, `"id":9`, "change 9"},
		{"POST /v1/changes", `{"id":3`, `{"id":0`, "change 0"},
		{"POST /v1/changes", `{"id":3,"node":` + goodNode + `}`, `{}`, "change 0"},
		{"POST /v1/changes", `{"id":3,"node":` + goodNode + `}`, `{"ok":true}`, "change 0"},
		{"POST /v1/changes", `{"id":3,"node":` + goodNode + `}`, `{"id":3}`, "no node"},
		{"POST /v1/changes", `"name":"n7"`, `"name":"n8"`, "name"},
		{"POST /push", "Change applied", "OK", "unexpected reply"},
		{"POST /push", "Change applied", `{"status":"Change applied"}`, "unexpected reply"},
		{"POST /push", "Change applied", "", "unexpected reply"},
	} {
		t.Run(test.call+" "+test.field, func(t *testing.T) {
			c := allCalls[test.call]
			c.headers = strings.Replace(c.headers, test.old, test.new, 1)
			_, _, err := c.runAgainst(c.answerWith(strings.Replace(c.body, test.old, test.new, 1)))
			if !isNoAgent(err, test.field) || errors.Is(err, awa.ErrBadInput) {
				t.Fatalf("%v, want %s", err, test.field)
			}
			if text := err.Error(); len(text) > awa.MaxText+200 || strings.ContainsFunc(text,
				func(r rune) bool { return !unicode.IsPrint(r) }) {
				t.Errorf("the sentence is not fit to be shown: %q", text)
			}
		})
	}
}

// The client removes terminal escapes from an agent's messages, and truncates long ones.
func TestClient_sentences(t *testing.T) {
	bad := `\u001b]0;x\u0007\u009b31m|\n` + strings.Repeat("x", 5000)
	want := awa.CleanText("\x1b]0;x\x07\u009b31m|\n" + strings.Repeat("x", 5000))
	raft := allCalls["POST /v1/raft"]
	_, _, err := raft.runAgainst(httpAnswer(409, "", `{"error":"`+bad+`","code":"conflict"}`))
	if !errors.Is(err, awa.ErrConflict) || err.Error() != want {
		t.Errorf("a refusal: %v", err)
	}
	if _, _, err := raft.runAgainst(httpAnswer(409, "", `{"error":"x","code":"\u001b"}`)); !isNoAgent(err, "HTTP status 409") {
		t.Errorf("a code: %v", err)
	}
	for name, old := range map[string]string{"GET /v1/view": `"error":"connection refused"`, "POST /v1/probe": `"rtt_ms":1.5`} {
		c := allCalls[name]
		got, _, err := c.runAgainst(c.answerWith(strings.Replace(c.body, old, `"error":"`+bad+`"`, 1)))
		if err != nil || !strings.Contains(fmt.Sprintf("%+v", got), "Error:"+want+" ") {
			t.Errorf("%s = %+v, %v; want the error text %q", name, got, err, want)
		}
	}
}

// FuzzAnswer answers any call with any bytes. The client must not panic, and its memory use must be proportional to the
// answer's size. It must return a valid result or a printable error.
func FuzzAnswer(f *testing.F) {
	names := slices.Sorted(maps.Keys(allCalls))
	for i, name := range names {
		c := allCalls[name]
		for _, body := range []string{
			c.body, c.body + c.body, strings.Repeat("[", 20_000), strings.Repeat(`{"a":`, 10_000),
			`{"nodes":[` + strings.Repeat("{},", 10_000) + "{}]}", "[" + strings.Repeat("[],", 10_000) + "[]]",
			"null", "{}", "[]", `""`, "1e999", `{"nodes":null,"changes":null,"node":null,"status":null,"voters":null}`,
			strings.ReplaceAll(c.body, "1", "18446744073709551615"), strings.ReplaceAll(c.body, "7", "-9e307"),
			strings.ReplaceAll(c.body, "n", `\u001b`),
		} {
			f.Add(uint8(i), c.answerWith(body))
		}
		f.Add(uint8(i), httpAnswer(409, "", `{"error":"\u001b[2J","code":"gap"}`))
		f.Add(uint8(i), "HTTP/1.0 200 OK\r\n"+c.headers+"\r\n"+c.body)
		_, _, err := c.runAgainst(c.answerWith(c.body)) // also fills the decoder's caches
		testaid.NoError(f, err)
	}
	f.Fuzz(func(t *testing.T, call uint8, raw string) {
		var result any
		var err error
		took := allocated(func() { result, _, err = allCalls[names[int(call)%len(names)]].runAgainst(raw) })
		if took > 1<<20+700*len(raw) { // an empty node has three bytes, and its slice grows by some 2,000
			t.Errorf("%d bytes took %d bytes of memory", len(raw), took)
		}
		if err == nil {
			testaid.NoError(t, checkResult(result))
			return
		}
		if !errors.As(err, new(*awa.PingError)) && !errors.As(err, new(*awa.Fault)) {
			t.Errorf("%q is an error of another kind: %v", raw, err)
		}
		text := err.Error()
		unprintable := awa.CleanText(text) != text && len(text) < awa.MaxText
		if unprintable || len(text) > 2*awa.MaxText {
			t.Errorf("%q has a sentence that can't be shown: %q", raw, text)
		}
	})
}

// checkResult returns what is wrong with the result of one of allCalls.
func checkResult(result any) error {
	switch r := result.(type) {
	case interface{ Check() error }:
		return r.Check()
	case awa.ChangeSet:
		return r.Check(2, 1)
	case []awa.Opinion:
		return awa.CheckOpinions(r, []uint64{7})
	case wire.EditAnswer:
		return testEdit().CheckOutcome(r.ID, r.Node)
	}
	return nil
}
