// Package doctor says why an agent doesn't work on its server, and how to fix that. This package
// is for the commands of awa-agent only.
//
// An inspection is a function that returns findings, with one remedy for each fault. All inspections run concurrently
// and share the local agent's answer, the node list, and the other agents' answers. An inspection stays silent if
// another one reports the cause, so each fault appears once: a stopped agent is not also reported as unreachable.
// Package diagnosis decides why another agent fails, and what to do first. Doctor adds the evidence that only it has,
// and commands that run on this server as they are printed.
//
// Doctor changes nothing itself. It runs the service's local checks, and the on_event script if asked to test it.
package doctor

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/checks"
	"are-we-alive/agent/config"
	"are-we-alive/agent/notify"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

const (
	// Within is how long all inspections together may take, except the one that runs the on_event script.
	Within = 4200 * time.Millisecond
	// oneCall is the timeout for a call to the local agent, or for fetching a node list.
	oneCall = 800 * time.Millisecond
	// onePing is the ping timeout. It allows for a lost SYN, which the kernel resends after 1 s.
	onePing = 1500 * time.Millisecond
	// distantPing replaces onePing while a connection is making progress. It allows for three round trips of 700 ms.
	distantPing = 2400 * time.Millisecond
)

// Finding is one result of an inspection.
type Finding struct {
	Fault    bool
	Warning  bool     // a risk that is not a fault
	Text     string   // what was found, as a sentence without a full stop
	Remedy   string   // what to do about a fault or a warning, likewise
	Commands []string // commands for the remedy, ready to paste
	Output   []string // lines that a program has printed
}

// Fine returns a finding that is not a fault.
func Fine(text string) []Finding { return []Finding{{Text: text}} }

// Fault returns a fault with its remedy.
func Fault(text, remedy string, commands ...string) []Finding {
	return []Finding{{Fault: true, Text: text, Remedy: remedy, Commands: commands}}
}

// Warning returns a warning with its remedy.
func Warning(text, remedy string, commands ...string) []Finding {
	return []Finding{{Warning: true, Text: text, Remedy: remedy, Commands: commands}}
}

// Warnings returns a warning without a remedy for each text.
func Warnings(texts []string) (found []Finding) {
	for _, text := range texts {
		found = append(found, Warning(text, "")...)
	}
	return found
}

// Asker asks agents, as *api.Client does.
type Asker interface {
	Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error)
	Nodes(ctx context.Context, addr string) (awa.NodeSet, error)
	ClusterStatus(ctx context.Context, addr string, cached bool, nodes ...string) (awa.ClusterStatus, error)
}

// Server describes the server to examine.
type Server struct {
	Name string // as its agent is configured
	Host string
	Port awa.Port
	Addr string // host:port where programs of this server reach the agent

	Began time.Time // the start of the time limit; zero means now

	ConfigFile string                     // "" for none
	Settings   map[string]json.RawMessage // its contents
	Broken     bool                       // the agent rejects the file
	Denied     bool                       // this user can't read the file, so Addr may be a guess
	Mistakes   []Finding                  // the findings of a file with mistakes, for Look to report

	// Here is set for the agent of the working directory, which has no service and whose user may not have root.
	Here bool

	KeyFile  string // "" for none
	Insecure bool
	DataDir  string
	First    bool
	Join     []string // host:port each
	OnEvent  string   // "" for none
	Notify   bool     // send a test message through OnEvent
	Channels []Channel
	Targets  []notifyconfig.Target // the entries of notify, and the cluster's channels
	Checks   []checks.Check
	User     User // the user that runs the agent

	// SharedDigest is awa.Self.SharedEdits for the cluster's channels in Targets.
	SharedDigest string

	// OutboundOnly is the setting, which the node list may not have yet.
	OutboundOnly bool

	// XFSMounts are the mount points that the agent must reach to notice a failed XFS.
	XFSMounts []string

	// LacksNetRaw is set if systemd can't give a service CAP_NET_RAW, as in many containers.
	LacksNetRaw bool

	// Ask uses the cluster key or a check key, and is nil if this user can read neither. Keyless uses no key.
	Ask, Keyless Asker
	// Member asks in the role that may see an agent's channels. It is nil if this user has only a check key.
	Member Asker
	// Tester makes the agent test its channels. It is nil if Member is.
	Tester channels.Tester
	// CheckKeyFile has the key of Ask if this user can't read KeyFile, and is "" otherwise.
	CheckKeyFile string
	// Pending compares the configuration with the settings that an agent has recorded in DataDir. It is nil if the
	// file has mistakes, which must be corrected before an agent reads it.
	Pending func() (config.Pending, error)
	// Stored reads the node list on the disk, while no agent runs.
	Stored func() ([]awa.Node, error)
	// PortUser returns the name and pid of the process that has the port of addr, or "" and 0 if this user can't see
	// it.
	PortUser func(addr string) (program string, pid int)
	// Callers returns the hosts that are connected to the port of addr.
	Callers func(addr string) []string
	// Run runs a systemd tool and returns its output. It is nil without systemd.
	Run func(ctx context.Context, name string, args ...string) string
	// Firewall is like Run, for nft and iptables. It returns "" if the tool is missing, or this user may not use it.
	Firewall func(ctx context.Context, name string, args ...string) string
}

// inspection examines one part of the server. It is not called a check, because that word means a local check.
type inspection struct {
	name string
	do   func(ctx context.Context, e *exam) []Finding
}

// fileInspections returns the inspections that examine files, ordered so that causes come before their effects.
func fileInspections() []inspection {
	return []inspection{
		{"configuration", configFile}, {"key file", keyFile}, {scriptInspection, onEvent}, {"checks", localChecks},
	}
}

// allInspections returns all inspections, ordered so that causes come before their effects.
func allInspections() []inspection {
	return []inspection{
		{"configuration", deniedConfig}, {"reload", mistakes},
		{"configuration", configFile}, {"key file", keyFile}, {"disk", disk}, {"agent", agentHere}, {"service", service},
		{"settings", pendingSettings}, {"own address", ownAddress}, {"node list", nodeList}, {"other agents", others},
		{"address", fromOutside},
		{"majority", majority}, {"clocks", clocks}, {"versions", versions}, {"ping", pingPermission}, {"watchers", watchers},
		{scriptInspection, onEvent}, {"channels", usableChannels}, {"channel services", unreportedDeaths}, {"labels", routes},
		{"checks", localChecks},
		{"check keys", keyCopies}, {"warnings", derivedCodes}, {"short and full names", listedTwice},
		{"mounts", unreachableXFS},
	}
}

// Look runs all inspections and returns their findings. It gives up shortly after Within, unless it is testing the script.
func Look(ctx context.Context, s Server) []Finding { return run(ctx, s, allInspections(), Within) }

// InspectFiles checks only the files that the configuration names.
func InspectFiles(ctx context.Context, s Server) []Finding {
	return run(ctx, s, fileInspections(), Within)
}

// run runs the inspections concurrently and returns their findings in order.
func run(ctx context.Context, s Server, all []inspection, within time.Duration) []Finding {
	began := time.Now()
	// On an overloaded server, the inspections must still get time, or they would all blame the disk.
	if !s.Began.IsZero() {
		began = began.Add(-min(time.Since(s.Began), within/4))
	}
	shared, cancel := context.WithDeadline(ctx, began.Add(within))
	defer cancel()
	e := newExam(shared, s)
	found := make([][]Finding, len(all))
	var running sync.WaitGroup
	for i, insp := range all {
		limit := within
		if insp.name == scriptInspection && s.Notify {
			limit += notify.ScriptTimeout + notifyMargin
		}
		running.Go(func() { found[i] = insp.await(ctx, e, began, limit) })
	}
	running.Wait()
	return slices.Concat(found...)
}

// await returns the inspection's findings, or a fault if it is still running shortly after the limit.
func (insp inspection) await(ctx context.Context, e *exam, began time.Time, limit time.Duration) []Finding {
	ctx, cancel := context.WithDeadline(ctx, began.Add(limit))
	defer cancel()
	found := make(chan []Finding, 1) // buffered: an inspection stuck on a dead disk is abandoned
	go func() { found <- insp.do(ctx, e) }()
	// Give an inspection that is canceled by ctx a little more time to return its findings.
	end, _ := ctx.Deadline()
	select {
	case findings := <-found:
		return findings
	case <-time.After(time.Until(end) + limit/20):
		return Fault("The "+insp.name+" check didn't finish within "+words.Duration(limit),
			"A disk or a program is hung. Check the kernel log", "dmesg | tail -n 20")
	}
}

// exam is a server plus the results that several inspections share, each computed once.
type exam struct {
	Server
	local    func() local             // this server's agent
	list     func() list              // the node list
	status   func() awa.ClusterStatus // see askStatus
	answers  func() []answer          // of all agents, this one too
	places   func() map[string]string // see findPlaces
	unit     func() unit              // the service
	keyFault func() []Finding         // see keyFile
	diskIs   func() []Finding         // see disk
	views    func() []outsideView     // other agents' views of this server
}

func newExam(ctx context.Context, s Server) *exam {
	e := &exam{Server: s}
	e.local = once(func() local { return e.askLocal(ctx) })
	e.list = once(func() list { return e.findList(ctx) })
	e.status = once(func() awa.ClusterStatus { return e.askStatus(ctx) })
	e.answers = once(func() []answer { return e.pingAll(ctx) })
	e.places = once(func() map[string]string { return e.findPlaces(ctx) })
	e.unit = once(func() unit { return e.askSystemd(ctx) })
	e.keyFault = once(func() []Finding { return e.inspectKey(ctx) })
	e.diskIs = once(func() []Finding { return e.inspectDisk() })
	e.views = once(func() []outsideView { return e.askOthers(ctx) })
	return e
}

// isFault reports whether the first finding is a fault.
func isFault(found []Finding) bool { return len(found) > 0 && found[0].Fault }

// exists reports whether path exists and is accessible.
func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// once is like sync.OnceValue, but callers block on a channel. Under testing/synctest, time doesn't advance while a
// goroutine waits for a mutex, so a timeout in compute would never fire.
func once[T any](compute func() T) func() T {
	value := sync.OnceValue(compute)
	turn := make(chan struct{}, 1)
	return func() T {
		turn <- struct{}{}
		defer func() { <-turn }()
		return value()
	}
}
