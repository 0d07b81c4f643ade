//go:build system

package upgrade

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"are-we-alive/test/support/program"
)

// editor sends edits to one agent. Every edit must be acknowledged.
type editor struct {
	c      *cluster
	at     *program.Agent
	rounds int
	made   map[string]string // name of a node → its labels and reason
}

// edit makes one edit of each kind, with the release's awa-agent and with the server's own.
func (e *editor) edit() {
	e.rounds++
	name, n := fmt.Sprintf("x%s-%d", e.at.Name, e.rounds), fmt.Sprint(e.rounds)
	if e.c.key == "" {
		e.post(name)
	} else {
		e.run(e.c.agent, "node", "add", name, "127.0.0.1", e.c.port, "--label", "role=db")
	}
	e.run(e.c.agent, "node", "set", name, "--label", "n="+n)
	own := e.c.agent
	if e.c.upgraded(e.at) {
		own = program.Path("awa-agent")
	}
	e.run(own, "node", "maintain", name, "--for", "2h", "--reason", "disk "+n)
	e.made[name] = fmt.Sprint(map[string]string{"role": "db", "n": n}, "disk "+n)
	if e.rounds%3 > 0 {
		e.run(e.c.agent, "node", "remove", name)
		delete(e.made, name)
	}
}

// post adds a node with unusual JSON, as an API client might. Whichever version decides, all agents must agree.
func (e *editor) post(name string) {
	node := `"port":"` + e.c.port + `", "name":"` + name + `", "zone":{"b":1, "a":2}, "reason":"", "host":"127.0.0.1"`
	code, answer := post(e.at, `{"action":"CREATE","data":{"labels":{"role":"db"}, `+node+`}}`)
	if code != http.StatusOK {
		e.c.t.Errorf("the new node %s was refused at %s: %d %s", name, e.at.Name, code, answer)
	}
}

func (e *editor) run(agent string, args ...string) {
	if _, err := e.c.try(agent, e.at, args...); err != nil {
		e.c.t.Error(err)
	}
}

// editWhile keeps all editors running until f returns, except the one at the agent not.
func editWhile(editors []*editor, not *program.Agent, f func()) {
	var done atomic.Bool
	var all sync.WaitGroup
	defer func() {
		done.Store(true)
		all.Wait()
	}()
	for _, e := range editors {
		if e.at != not {
			all.Go(func() {
				for e.edit(); !done.Load(); e.edit() {
					<-time.After(100 * time.Millisecond)
				}
			})
		}
	}
	f()
}

// witness polls all agents with both versions of check_awa, and checks that every answer is true.
type witness struct {
	c       *cluster
	stop    chan struct{}
	all     sync.WaitGroup
	excused atomic.Pointer[program.Agent] // the agent that is restarting, or nil
}

// watch starts a witness, which runs until it is stopped or the test ends.
func (c *cluster) watch() *witness {
	w := &witness{c: c, stop: make(chan struct{})}
	for _, check := range []string{c.check, program.Path("check_awa")} {
		w.all.Go(func() { w.run(check) })
	}
	c.t.Cleanup(w.end)
	return w
}

func (w *witness) excuse(a *program.Agent) { w.excused.Store(a) }

func (w *witness) end() {
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	w.all.Wait()
}

func (w *witness) run(check string) {
	for n := 0; ; n++ {
		select {
		case <-w.stop:
			w.c.t.Logf("%s has asked %d times", check, n)
			return
		case <-time.After(200 * time.Millisecond):
		}
		a := w.c.agents[n%len(w.c.agents)]
		before := w.excused.Load()
		v := w.c.ask(check, a)
		if wrong := v.falseAlarm(before, w.excused.Load()); wrong != "" {
			w.c.t.Errorf("%s at %s: %s: %+v", check, a.Name, wrong, v)
		}
	}
}

// allowedDuringRestart lists the health codes that are allowed while an agent restarts.
var allowedDuringRestart = []string{"NO_KEY", "NO_LEADER", "NO_MAJORITY", "LAST_MAJORITY", "BEHIND", "ISOLATED"}

// falseAlarm describes what is wrong with a view, or returns "". before and after are the agents
// that were restarting when the check started and ended, or nil.
func (v view) falseAlarm(before, after *program.Agent) string {
	restarts := func(name string) bool {
		return before != nil && before.Name == name || after != nil && after.Name == name
	}
	for _, n := range v.Nodes {
		if n.Verdict != "online" && !restarts(n.Name) {
			return n.Name + " runs"
		}
	}
	for _, h := range v.Health {
		catchesUp := h.Code == "OLD_LIST" && restarts(h.Agent) // it forwards edits before it has applied them
		if !slices.Contains(allowedDuringRestart, h.Code) && !catchesUp {
			return h.Code + " can't be"
		}
	}
	if v.State != 0 && before == nil && after == nil {
		return "all is well"
	}
	return ""
}
