// Package doctor says why an agent doesn't work on its server, and how to fix that. This package
// is for awa-agent doctor only.
//
// Each look is a function that returns findings: what was found, and for a
// fault the one remedy. All looks run at once, and share what several of them need: the answer of
// this server's agent, the node list, and the answers of all agents. A look that has nothing to
// say returns nothing, so a fault is named once: an agent that isn't running is not also called
// unreachable. Nothing is changed, except by the program of on_event where it is to be tried.
package doctor

import (
	"context"
	"encoding/json"
	"os"
	"sync"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/checks"
)

const (
	// Within is how long all looks together may take.
	Within = 4200 * time.Millisecond
	// oneCall is how long this server's agent may take to answer, and an agent that is asked for the
	// node list.
	oneCall = 800 * time.Millisecond
	// onePing is how long each agent may take. The system sends a lost first packet again after 1 s.
	onePing = 1500 * time.Millisecond
)

// Finding is what a look has found.
type Finding struct {
	Fault    bool
	Text     string   // what was found, as a sentence without a full stop
	Remedy   string   // what to do about a fault, likewise
	Commands []string // that do it, ready to paste
	Output   []string // lines that a program has printed
}

// fine is a finding that is not a fault.
func fine(text string) []Finding { return []Finding{{Text: text}} }

// fault is a finding that is one.
func fault(text, remedy string, commands ...string) []Finding {
	return []Finding{{Fault: true, Text: text, Remedy: remedy, Commands: commands}}
}

// Asker asks agents, as *api.Client does.
type Asker interface {
	Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error)
	Nodes(ctx context.Context, addr string) (awa.NodeSet, error)
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
}

// Server is what is known of a server before anything is looked at.
type Server struct {
	Name string // as its agent is configured
	Host string
	Port awa.Port
	Addr string // host:port where programs of this server reach the agent

	ConfigFile string                     // "" for none
	Settings   map[string]json.RawMessage // what is in it
	Broken     bool                       // the agent doesn't start with it

	KeyFile  string // "" for none
	Insecure bool
	DataDir  string
	First    bool
	Join     []string // host:port each
	OnEvent  string   // "" for none
	Notify   bool     // send a test message through it
	Checks   []checks.Check
	User     User // that the agent runs as

	// Ask has the cluster's key or a check key; nil when this user can read neither. Keyless has none.
	Ask, Keyless Asker
	// Stored reads the node list on the disk, while no agent runs.
	Stored func() ([]awa.Node, error)
	// PortUser returns the program that has the port of an address, and its process; "" and 0 when this user can't see it.
	PortUser func(addr string) (program string, pid int)
	// Callers returns the hosts that are connected with the port of an address; see the function Callers.
	Callers func(addr string) []string
	// Run returns what a program of systemd prints; nil where systemd doesn't run.
	Run func(ctx context.Context, name string, args ...string) string
}

// look is one thing to look at.
type look struct {
	name string
	do   func(ctx context.Context, e *exam) []Finding
}

// filesOnly are the looks that ask nobody, in the order in which faults follow from each other.
func filesOnly() []look {
	return []look{{"configuration", configFile}, {"key file", keyFile}, {"on_event", onEvent}, {"checks", checkPrograms}}
}

// looks are all of them, in that order too.
func looks() []look {
	return []look{
		{"configuration", configFile}, {"key file", keyFile}, {"disk", disk}, {"agent", agentHere}, {"service", service},
		{"node list", nodeList}, {"other agents", others}, {"address", fromOutside}, {"clocks", clocks},
		{"versions", versions}, {"on_event", onEvent}, {"checks", localChecks},
	}
}

// Look looks at everything, and returns after Within at the latest.
func Look(ctx context.Context, s Server) []Finding { return run(ctx, s, looks(), Within) }

// LookAtFiles looks only at the files that a configuration names.
func LookAtFiles(ctx context.Context, s Server) []Finding { return run(ctx, s, filesOnly(), Within) }

// run makes all looks at once, and returns what they found in their order.
func run(ctx context.Context, s Server, all []look, within time.Duration) []Finding {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	e := newExam(ctx, s)
	found := make([]chan []Finding, len(all))
	for i, l := range all {
		found[i] = make(chan []Finding, 1) // nothing interrupts a read from a dead disk: its goroutine is left behind
		go func() { found[i] <- l.do(ctx, e) }()
	}
	// A look that asks agents ends with ctx, and then still has to say what it knows.
	late, stop := context.WithTimeout(context.Background(), within+within/20)
	defer stop()
	var findings []Finding
	for i, l := range all {
		var these []Finding
		select {
		case these = <-found[i]:
		case <-late.Done():
			these = fault("The "+l.name+" check has not ended after "+within.String(),
				"A disk or a program hangs. See what the kernel says", "dmesg | tail -n 20")
			if len(found[i]) > 0 { // it has ended, and an earlier one was late
				these = <-found[i]
			}
		}
		findings = append(findings, these...)
	}
	return findings
}

// exam is a server with what several looks need of it, each found out once.
type exam struct {
	Server
	local    func() local             // this server's agent
	list     func() list              // the node list
	answers  func() []answer          // of all agents, this one too
	places   func() map[string]string // see findPlaces
	unit     func() unit              // the service
	keyFault func() []Finding         // see keyFile
	diskIs   func() []Finding         // see disk
	views    func() []outsideView     // of this server, by others
}

func newExam(ctx context.Context, s Server) *exam {
	e := &exam{Server: s}
	e.local = sync.OnceValue(func() local { return e.askLocal(ctx) })
	e.list = sync.OnceValue(func() list { return e.findList(ctx) })
	e.answers = sync.OnceValue(func() []answer { return e.pingAll(ctx) })
	e.places = sync.OnceValue(func() map[string]string { return e.findPlaces(ctx) })
	e.unit = sync.OnceValue(func() unit { return e.askSystemd(ctx) })
	e.keyFault = sync.OnceValue(func() []Finding { return e.lookAtKey(ctx) })
	e.diskIs = sync.OnceValue(func() []Finding { return e.lookAtDisk() })
	e.views = sync.OnceValue(func() []outsideView { return e.askOthers(ctx) })
	return e
}

// isFault reports whether a look has found one.
func isFault(found []Finding) bool { return len(found) > 0 && found[0].Fault }

// exists reports whether a path leads to something.
func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
