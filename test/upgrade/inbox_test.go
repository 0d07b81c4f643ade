//go:build system

package upgrade

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
)

// inbox collects the notifications of a cluster, from a notify URL and from an on_event script. It accepts repeated
// messages, and expects each node to die only once.
type inbox struct {
	t      *testing.T
	url    string
	texts  testaid.Log // the bodies that the URL received
	script string
	file   string // the script appends its input to this file
}

// scriptEvent is an event in the input of the on_event script.
type scriptEvent struct{ Event, Node, Severity string }

// notice describes an alarm or recovery as the script and the URL receive it.
type notice struct {
	events   []string // the script gets one of these
	severity string
	words    string // a loose pattern, because versions word their texts differently
}

func alarm() notice {
	return notice{events: []string{"offline"}, severity: "critical", words: "offline|down"}
}

func recovery() notice {
	return notice{events: []string{"online", "restarted"}, severity: "ok", words: "back|online|restarted"}
}

// matches reports whether an event is this notice.
func (n notice) matches(e scriptEvent) bool {
	return slices.Contains(n.events, e.Event) && e.Severity == n.severity
}

// newInbox starts the receiver for the URL and writes the script.
func newInbox(t *testing.T) *inbox {
	t.Helper()
	dir := t.TempDir()
	in := &inbox{t: t, script: filepath.Join(dir, "on_event"), file: filepath.Join(dir, "messages.json")}
	write(t, in.file, "")
	testaid.NoError(t, testaid.WriteProgram(in.script, fmt.Appendf(nil, "#!/bin/sh\ncat >>'%s'\n", in.file), 0o700))
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil { // an agent can be killed while it sends
			fmt.Fprintf(&in.texts, "%s\n\n", body)
		}
	}))
	t.Cleanup(receiver.Close)
	in.url = "generic+" + receiver.URL + "/"
	return in
}

// subscribe configures an agent to send its notifications to the inbox.
func (in *inbox) subscribe(a *program.Agent) {
	in.t.Helper()
	config := fmt.Sprintf(`{"notify": %q, "on_event": %q}`, in.url, in.script)
	write(in.t, filepath.Join(a.Dir, "cluster_info.json"), config)
}

// await waits until a notice is the script's latest event about a node, and the URL has received it too.
func (in *inbox) await(node string, want notice) {
	in.t.Helper()
	testaid.Await(in.t, time.Minute, func() error {
		events := in.events(node)
		if len(events) == 0 || !want.matches(events[len(events)-1]) {
			return fmt.Errorf("on_event got %+v about %s, want %v last", events, node, want.events)
		}
		if !in.hasText(node, want.words) {
			return fmt.Errorf("the URL got no sentence with %s and %s, only:\n%s", node, want.words, &in.texts)
		}
		return nil
	})
}

// expectOpen fails the test if the alarm about a node was ended. Call it just before the node returns.
func (in *inbox) expectOpen(node string) {
	in.t.Helper()
	events := in.events(node)
	if slices.ContainsFunc(events, func(e scriptEvent) bool { return e.Severity == "ok" }) {
		in.t.Fatalf("%s is still dead, but on_event got %+v", node, events)
	}
	if in.hasText(node, recovery().words) {
		in.t.Fatalf("%s is still dead, but the URL got:\n%s", node, &in.texts)
	}
}

// hasText reports whether the URL received a sentence with a node's name, followed by one of the words. A part
// of a flag, as in --until-online, is not a word.
func (in *inbox) hasText(node, words string) bool {
	sentence := regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(node) + `\b[^.\n]* (` + words + `)\b`)
	return sentence.MatchString(in.texts.String())
}

// events returns the events about a node that the script received, oldest first. It omits health codes.
func (in *inbox) events(node string) []scriptEvent {
	in.t.Helper()
	var events []scriptEvent
	decoder := json.NewDecoder(strings.NewReader(readFile(in.t, in.file)))
	for {
		var message struct {
			Events []struct {
				scriptEvent
				Code string
			}
		}
		err := decoder.Decode(&message)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // the script may still be writing
			return events
		}
		testaid.NoError(in.t, err)
		for _, e := range message.Events {
			if e.Node == node && e.Code == "" {
				events = append(events, e.scriptEvent)
			}
		}
	}
}
