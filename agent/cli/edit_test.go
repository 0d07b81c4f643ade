package cli

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// serveAnswers starts a fake agent whose list has one node, n1. It answers edits with all in order, and repeats the
// last one. "" drops the connection, a JSON object is a success, and any other text is the code of a refusal.
func serveAnswers(t *testing.T, edits *atomic.Int64, all ...string) (addr string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodGet {
			fmt.Fprint(w, `{"cluster":"c","history":"1-ab","state":5,"nodes":[{"id":1,"name":"n1","host":"h","port":"1",`+
				`"changed":5}]}`)
			return
		}
		switch a := all[min(int(edits.Add(1)), len(all))-1]; {
		case a == "":
			panic(http.ErrAbortHandler)
		case strings.HasPrefix(a, "{"):
			fmt.Fprint(w, a)
		default:
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"error":"so says %s","code":%q}`, a, a)
		}
	}))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://")
}

// A command reports the true outcome of an edit after each sequence of answers.
func TestEdit_outcome(t *testing.T) {
	const (
		made    = `{"id":6,"node":{"id":1,"name":"n1","host":"h","port":"2","changed":6}}`
		unknown = "the change may have been made: the agent at ADDR "
		after   = ". Repeat the command if awa-agent node list doesn't show it\n"
		lost    = unknown + "gave no definite answer (reply: the connection was closed without an answer)" + after
	)
	for name, c := range map[string]struct {
		answers []string
		tries   int64
		code    int
		errs    string // a prefix of stderr, or all of it if it ends with a newline
	}{
		"made":                              {[]string{made}, 1, 0, ""},
		"lost, then made":                   {[]string{"", made}, 2, 0, ""},
		"lost twice, then made":             {[]string{"", "", made}, 3, 0, ""},
		"lost":                              {[]string{""}, editTries, 1, lost},
		"refused":                           {[]string{string(awa.ErrNameTaken)}, 1, 1, "so says name_taken\n"},
		"of another cluster":                {[]string{string(awa.ErrOtherCluster)}, 1, 1, "so says other_cluster\n"},
		"no majority":                       {[]string{string(awa.ErrNoMajority)}, 1, 1, "so says no_majority\n"},
		"lost, then of another cluster":     {[]string{"", string(awa.ErrOtherCluster)}, 2, 1, lost},
		"lost, then forbidden":              {[]string{"", string(awa.ErrForbidden)}, 2, 1, lost},
		"lost, then taken":                  {[]string{"", string(awa.ErrNameTaken)}, 2, 1, lost},
		"lost, then changed":                {[]string{"", string(awa.ErrConflict)}, 2, 1, lost},
		"lost, then no majority, then made": {[]string{"", string(awa.ErrNoMajority), made}, 3, 0, ""},
		"lost, then no majority":            {[]string{"", string(awa.ErrNoMajority)}, editTries, 1, lost},
		"lost, then malformed":              {[]string{"", string(awa.ErrBadInput)}, 2, 1, "so says bad_input\n"},
		"unknown": {answers: []string{string(awa.ErrUnknownOutcome)}, tries: editTries, code: 1,
			errs: unknown + "timed out before a majority of the voters confirmed it" + after},
		"unknown, then made": {[]string{string(awa.ErrUnknownOutcome), made}, 2, 0, ""},
		"an empty object": {answers: []string{`{}`}, tries: 1, code: 1, errs: unknown + "gave no definite " +
			"answer (reply: something answers there that is not an awa-agent"},
		"no change": {[]string{strings.Replace(made, `"id":6`, `"id":0`, 1)}, 1, 1, "the change may have been made"},
		"a name that is none": {answers: []string{strings.Replace(made, `n1`, `\u001b]0;x\u0007`, 1)}, tries: 1, code: 1,
			errs: "the change may have been made"},
		"changed by somebody else, then ok": {[]string{string(awa.ErrConflict), string(awa.ErrConflict), made}, 3, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var edits atomic.Int64
			addr := serveAnswers(t, &edits, c.answers...)
			out, errs := &bytes.Buffer{}, &bytes.Buffer{}
			code := run(t.Context(), []string{"node", "set", "n1", "--port", "2", "--key-file=", "--agent", addr}, nil, out,
				errs)
			want := strings.ReplaceAll(c.errs, "ADDR", addr)
			if want != "" {
				want = "awa-agent: " + want
			}
			got := errs.String()
			if code != c.code || edits.Load() != c.tries || !strings.HasPrefix(got, want) || strings.HasSuffix(want, "\n") &&
				got != want || want == "" && got != "" {
				t.Errorf("%d tries, exit code %d with\n%q, want %d tries, %d with\n%q", edits.Load(), code, got, c.tries,
					c.code, want)
			}
			if wantOut := map[int]string{0: "n1 is node 1 at h:2 (change 6).\n"}[c.code]; out.String() != wantOut {
				t.Errorf("it printed %q", out)
			}
		})
	}
}

// If the agent stops after an answer was lost, the edit may have been applied. The command must not say "not reached".
func TestEdit_gone(t *testing.T) {
	var addr string
	var s *httptest.Server
	s = httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		s.Listener.Close()
		panic(http.ErrAbortHandler)
	}))
	defer s.Close()
	addr = strings.TrimPrefix(s.URL, "http://")
	errs := &bytes.Buffer{}
	code := run(t.Context(), []string{"node", "add", "n2", "h", "--key-file=", "--agent", addr}, nil, errs, errs)
	if text := errs.String(); code != 1 || !strings.Contains(text, "the change may have been made") ||
		strings.Contains(text, "is it running") {
		t.Errorf("node add: exit code %d, %q; want 1 and only that the change may have been made", code, text)
	}
}

// A command gives up if someone else changes the node before every try.
func TestEdit_conflicts(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var edits atomic.Int64
	addr := serveAnswers(t, &edits, string(awa.ErrConflict))
	errs := &bytes.Buffer{}
	code := run(t.Context(), []string{"node", "remove", "n1", "--key-file=", "--agent", addr}, nil, errs, errs)
	if code != 1 || edits.Load() != editConflicts || errs.String() != "awa-agent: so says conflict\n" {
		t.Errorf("%d tries, %d %s", edits.Load(), code, errs)
	}
}

// An edit that changes nothing is not sent, unless the leader has a newer version of the node or doesn't answer.
func TestEdit_needless(t *testing.T) {
	const uid = "d2280b8e4ec769cec6fbdfb560cdafe1"
	for name, c := range map[string]struct {
		changed int // the leader's version of n1; 0 means that the leader is down
		edits   int64
		out     string
	}{
		"the same":        {5, 0, "n1 is already up to date: nothing was changed.\n"},
		"a newer one":     {6, 1, "n1 is out of maintenance (change 7).\n"},
		"no leader there": {0, 1, "n1 is out of maintenance (change 7).\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var edits atomic.Int64
			list := func(w http.ResponseWriter, changed int, port string) {
				fmt.Fprintf(w, `{"cluster":"c","history":"1-ab","state":6,"nodes":[{"id":1,"name":"n1","host":"h","port":"1",`+
					`"changed":%d},{"id":2,"name":"n2","host":"127.0.0.1","port":%q,"uid":%q,"changed":2}]}`, changed, port, uid)
			}
			leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				list(w, c.changed, "1")
			}))
			defer leader.Close()
			_, port, _ := strings.Cut(strings.TrimPrefix(leader.URL, "http://"), ":")
			if c.changed == 0 {
				leader.Close()
			}
			asked := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodPost:
					edits.Add(1)
					fmt.Fprint(w, `{"id":7,"node":{"id":1,"name":"n1","host":"h","port":"1","changed":7}}`)
				case r.URL.Path == "/ping":
					fmt.Fprintf(w, `{"status":{"name":"n3","uid":"32453befd4d398a0673b78e2ff8e4663","version":"1","cluster":"c",`+
						`"history":"1-ab","leader":%q}}`, uid)
				default:
					list(w, 5, port)
				}
			}))
			defer asked.Close()
			out := &bytes.Buffer{}
			code := run(t.Context(), []string{"node", "maintain", "n1", "--off", "--key-file=", "--agent",
				strings.TrimPrefix(asked.URL, "http://")}, nil, out, out)
			if code != 0 || edits.Load() != c.edits || out.String() != c.out {
				t.Errorf("%d edits, exit code %d with %s", edits.Load(), code, out)
			}
		})
	}
}

// Someone changes a node just before the edit, so that it no longer matches the command's selection.
func TestEdit_otherNode(t *testing.T) {
	for args, now := range map[string]string{
		"node remove --label role=old": `"name":"n1","labels":{"role":"db"}`,
		"node remove n1":               `"name":"db1","labels":{"role":"old"}`,
		"node set n1 --port 2":         `"name":"db1"`,
	} {
		t.Run(args, func(t *testing.T) {
			var edits atomic.Int64
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				node := `"name":"n1","labels":{"role":"old"}`
				if edits.Load() > 0 {
					node = now
				}
				switch {
				case r.Method == http.MethodGet:
					fmt.Fprintf(w, `{"cluster":"c","history":"1-ab","state":6,"nodes":[{"id":1,%s,"host":"h","port":"1",`+
						`"changed":%d}]}`, node, 5+edits.Load())
				case edits.Add(1) == 1:
					w.WriteHeader(http.StatusConflict)
					fmt.Fprintf(w, `{"error":"changed","code":%q}`, awa.ErrConflict)
				default:
					fmt.Fprint(w, `{"id":7}`)
				}
			}))
			defer s.Close()
			out := &bytes.Buffer{}
			code := run(t.Context(), append(strings.Fields(args), "--key-file=", "--agent", strings.TrimPrefix(s.URL, "http://")),
				nil, out, out)
			if code != 1 || edits.Load() != 1 || !strings.HasPrefix(out.String(), "awa-agent: n1 was just changed") {
				t.Errorf("%d edits, exit code %d with %s", edits.Load(), code, out)
			}
		})
	}
}

// A command that is interrupted before it sends the edit says that nothing was sent.
func TestEdit_interrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer s.Close()
	errs := &bytes.Buffer{}
	code := run(ctx, []string{"node", "remove", "n1", "--key-file=", "--agent", strings.TrimPrefix(s.URL, "http://")},
		nil, errs, errs)
	if want := "awa-agent: interrupted before the change was sent: nothing was changed\n"; code != 1 ||
		errs.String() != want {
		t.Errorf("interrupted edit: exit code %d, %q; want 1, %q", code, errs, want)
	}
}
