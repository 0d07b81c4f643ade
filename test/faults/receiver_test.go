//go:build system

package faults

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"are-we-alive/test/support/testaid"
)

// receiver is a host that records notifications. Both kinds of channel reach it over the test's network,
// so an agent without a link can't deliver.
type receiver struct {
	*host
	c        *cluster
	scripted []*agent // the agents that have the on_event script

	mu       sync.Mutex
	messages []message
}

// message is a notification as it arrived.
type message struct {
	arrived time.Time
	source  string // the sender's IP address
	title   string // "" in a message from the script
	body    string
	events  []messageEvent // only in a message from the script
}

// messageEvent is an event in the JSON that the on_event script reads.
type messageEvent struct {
	Event    string  `json:"event"`
	Node     string  `json:"node"`
	Code     string  `json:"code"`
	Cause    string  `json:"cause"`
	Severity string  `json:"severity"`
	Verdict  string  `json:"verdict"`
	Before   string  `json:"before"`
	Lasted   float64 `json:"lasted_s"`
	Away     float64 `json:"away_s"`
}

// The receiver's paths, one for each channel.
const (
	ntfyPath    = "/ops"
	webhookPath = "/webhook"
	scriptPath  = "/script"
)

// newReceiver starts a receiver. If the test fails, it logs all messages.
func newReceiver(c *cluster) *receiver {
	c.t.Helper()
	r := &receiver{host: c.net.addHost("receiver", 101), c: c}
	var ln net.Listener
	r.inside(func() (err error) {
		ln, err = net.Listen("tcp", r.addr+":80")
		return err
	})
	server := &http.Server{ReadHeaderTimeout: waitMost, Handler: r}
	go server.Serve(ln) // until Close
	c.t.Cleanup(func() {
		server.Close()
		if !c.t.Failed() {
			return
		}
		for _, m := range r.all() {
			c.t.Log(m)
		}
	})
	return r
}

// ServeHTTP records a message, and answers as ntfy does.
func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return // the sender died
	}
	m := message{body: string(body)}
	m.source, _, _ = strings.Cut(req.RemoteAddr, ":")
	switch req.URL.Path {
	case ntfyPath:
		m.title = req.Header.Get("Title")
	case webhookPath:
		m.title, m.body, _ = strings.Cut(m.body, "\n")
	case scriptPath:
		var input struct{ Events []messageEvent }
		if err := json.Unmarshal(body, &input); err != nil {
			r.t.Errorf("the script on %s read %q: %v", m.source, body, err)
		}
		m.events = input.Events
	}
	r.mu.Lock()
	m.arrived = time.Now()
	r.messages = append(r.messages, m)
	r.mu.Unlock()
	io.WriteString(w, `{"id":"a","time":1,"event":"message","topic":"ops","message":"x"}`)
}

// subscribe configures the webhook on all agents, and the script on the given ones. Call it before they start.
func (r *receiver) subscribe(scripted ...*agent) {
	r.t.Helper()
	r.scripted = scripted
	script := r.c.writeScript("http://" + r.addr + scriptPath)
	for _, a := range r.c.agents {
		config := map[string]string{"notify": "generic+http://" + r.addr + webhookPath}
		if slices.Contains(scripted, a) {
			config["on_event"] = script
		}
		a.configure(config)
	}
}

// configure replaces the agent's configuration file.
func (a *agent) configure(config map[string]string) {
	a.c.t.Helper()
	text, err := json.Marshal(config)
	testaid.NoError(a.c.t, err)
	testaid.NoError(a.c.t, os.WriteFile(filepath.Join(a.dir, "cluster_info.json"), text, 0o600))
}

// all returns the messages in the order of their arrival.
func (r *receiver) all() []message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.messages)
}

// titles returns the titles of the messages to a URL.
func (r *receiver) titles() []string {
	var titles []string
	for _, m := range r.all() {
		if m.title != "" {
			titles = append(titles, m.title)
		}
	}
	return titles
}

// awaitTitle waits for a message whose title starts with prefix.
func (r *receiver) awaitTitle(prefix string) {
	r.t.Helper()
	testaid.Await(r.t, alarmWithin, func() error {
		titles := r.titles()
		if !slices.ContainsFunc(titles, func(title string) bool { return strings.HasPrefix(title, prefix) }) {
			return fmt.Errorf("no title starts with %q: %q", prefix, titles)
		}
		return nil
	})
}

// String returns the message as one line.
func (m message) String() string {
	head := m.arrived.Format(clockFormat) + " from " + m.source
	if m.title == "" {
		return fmt.Sprintf("%s by script: %+v", head, m.events)
	}
	return fmt.Sprintf("%s by URL: %q", head, m.title+"\n"+m.body)
}

// clockFormat is how times appear in failures.
const clockFormat = "15:04:05.000"
