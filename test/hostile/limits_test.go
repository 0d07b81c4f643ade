//go:build system

package hostile

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// TestFullList uses lists of the maximum size. Every program must read them, edits that grow them are refused, and
// removing a node makes room.
func TestFullList(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, labels int // labels of a node, 255 bytes each
		add, refused  string
	}{
		"nodes":  {awa.MaxNodes - 1, 0, "", "at most 20000 are allowed: remove nodes"}, // and the agent's own
		"labels": {2573, 55, "--label=a=b", "the list is limited to 40 MB: remove labels or nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.labels > 0 {
				testaid.ReleaseOnly(t)
			}
			labels := make([]string, test.labels)
			for i := range labels {
				labels[i] = fmt.Sprintf(`"label%d":"%s"`, i, strings.Repeat("x", awa.MaxLabelValue))
			}
			changes := make([]awa.Change, test.nodes)
			for i := range changes { // under maintenance, to keep the cluster OK
				changes[i] = awa.Change{ID: uint64(i + 1), Action: awa.Create, Data: fmt.Sprintf(`{"id":%d,"name":"node%[1]d",`+
					`"host":"127.0.0.1","port":"1","labels":{%s},"maintenance":"2199-01-01T00:00:00Z"}`,
					i+1, strings.Join(labels, ","))}
			}
			a := startOn(t, folderWith(t, changes), "", "--watch", "1h")
			run := func(code int, says string, args ...string) {
				t.Helper()
				r := program.Run(t, "awa-agent", append(args, "--agent", a.Addr(), "--key-file", "")...)
				if r.Code != code || !strings.Contains(r.Out+r.Errors, says) {
					t.Errorf("%q ended with %d: %.300s%.300s, want %d and %q", args, r.Code, r.Out, r.Errors, code, says)
				}
			}
			add := strings.Fields("node add more 127.0.0.1 1 " + test.add)
			run(1, test.refused, add...)
			run(0, fmt.Sprintf("node%d ", test.nodes), "node", "list")
			for i := range 3 {
				run(0, "Removed node", "node", "remove", fmt.Sprint("node", i+1))
			}
			run(0, "more is node ", add...)
			last := fmt.Sprintf(`"node%d"`, test.nodes)
			if r := a.Check("", "-t", "30", "-o", "json"); r.Code != 2 || !strings.Contains(r.Out, last) {
				t.Errorf("check_awa says %d, %.300s%s", r.Code, r.Out, r.Errors)
			}
		})
	}
}

// TestEvents_clockSet sets an agent's clock back three days for a while. All events of the last day must still be
// listed.
func TestEvents_clockSet(t *testing.T) {
	folder := folderWith(t, nil)
	st, err := store.Open(filepath.Join(folder, "awa.db"))
	testaid.NoError(t, err)
	now := time.Now()
	for _, ago := range []time.Duration{2 * time.Hour, 72 * time.Hour, time.Minute} {
		all := make([]awa.Event, 300)
		for i := range all {
			all[i] = awa.Event{At: now.Add(-ago), Kind: awa.EventOffline, NodeID: 7, Node: "x", Verdict: awa.Offline,
				Before: awa.Online}
		}
		testaid.NoError(t, st.AppendEvents(all, 10_000, now.Add(-90*24*time.Hour)))
	}
	testaid.NoError(t, st.Close())
	a := startOn(t, folder, "")
	r := program.Run(t, "awa-agent", "events", "--since", "24h", "--node", "x", "-o", "json", "--agent", a.Addr(),
		"--key-file", "")
	if n := strings.Count(r.Out, "\n"); r.Code != 0 || n != 600 {
		t.Errorf("%d events of the last day, want 600: %d %s", n, r.Code, r.Errors)
	}
}

// TestRestore_entries restores a damaged backup of millions of entries. It is refused before they are read.
func TestRestore_entries(t *testing.T) {
	file := filepath.Join(t.TempDir(), "list.json")
	text := `{"format":1,"cluster":"` + awa.NewUID() + `","history":"1-abc71fa72cf3fd26","state":11000000,"changes":[` +
		strings.Repeat(`{"id":1},`, 11_000_000) + `{}]}`
	testaid.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	r := program.Run(t, "awa-agent", "restore", file, "--data-dir", filepath.Join(t.TempDir(), "data"), "--key-file", "")
	if r.Code != 1 || !strings.Contains(r.Errors, "is a damaged backup") || r.Took > testaid.Stretch(time.Second) {
		t.Errorf("it ended with %d after %v: %s", r.Code, r.Took, r.Errors)
	}
}

// TestLargeBody sends an oversized body, as curl does. The response must say that it is too large.
func TestLargeBody(t *testing.T) {
	a := startOn(t, folderWith(t, nil), "")
	for range 10 {
		body := strings.NewReader(strings.Repeat("x", 2<<20))
		resp, err := http.Post("http://"+a.Addr()+"/v1/changes", "application/json", body)
		testaid.NoError(t, err)
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusRequestEntityTooLarge || !strings.Contains(string(text), "too_large") {
			t.Errorf("a large request got %s, %s, %v; want 413 too_large", resp.Status, text, err)
		}
	}
}
