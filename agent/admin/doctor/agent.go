package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// local is the local agent's answer to a ping.
type local struct {
	self awa.Self
	err  error
}

// errNotHere means that the agent's listen address does not belong to this server.
var errNotHere = errors.New("not an address of this server")

// runs reports whether the agent answers, as far as this user can know.
func (l local) runs() bool { return l.err == nil }

// askLocal pings the local agent. If no key is readable, it only checks that the port is open.
func (e *exam) askLocal(ctx context.Context) local {
	host, _, _ := net.SplitHostPort(e.Addr)
	if ip := net.ParseIP(host); ip != nil && !ip.IsLoopback() && !slices.ContainsFunc(ownAddresses(), ip.Equal) {
		return local{err: errNotHere} // another server answers there
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	if e.Ask == nil {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", e.Addr)
		if err == nil {
			conn.Close()
		}
		return local{err: err}
	}
	self, err := e.ping(ctx, e.Addr)
	return local{self, err}
}

// errKeyless means that an agent answers without a key, although this server has one.
var errKeyless = errors.New("the agent has no key")

// ping pings an agent. If the answer is in plain HTTP, it finds out whether that is an agent or another program.
func (e *exam) ping(ctx context.Context, addr string) (awa.Self, error) {
	self, err := e.Ask.Ping(ctx, addr, true)
	if e.KeyFile != "" && errors.Is(err, awa.ErrPlainHTTP) {
		self, err = e.Keyless.Ping(ctx, addr, true)
		if err == nil {
			err = errKeyless
		}
	}
	return self, err
}

// agentHere checks the local agent and its port.
func agentHere(ctx context.Context, e *exam) []Finding {
	l := e.local()
	port := e.port()
	var program string // the process that has the port
	var pid int
	if l.err != nil && !errors.Is(l.err, syscall.ECONNREFUSED) {
		program, pid = e.PortUser(e.Addr)
	}
	isAgent := program == "" || program == "awa-agent"
	switch {
	case errors.Is(l.err, errNotHere):
		return Fault("The agent can't listen on "+e.Addr+", which is not an address of "+e.Name,
			"Make it listen on all addresses", e.start(e.Set("listen", ""))...)
	case l.err == nil && e.Ask == nil:
		return Fine("A program listens on port " + port)
	case l.err == nil && l.self.Version != awa.Version:
		return e.needsRestart(Fault, "The agent still runs version "+l.self.Version+", and "+awa.Version+" is installed")
	case l.err == nil && buildOf(l.self) != awa.BuildVersion():
		return e.needsRestart(Warning, "The agent runs build "+buildOf(l.self)+", and this program is "+awa.BuildVersion())
	case l.err == nil:
		return Fine("The agent " + l.self.Name + " answers on port " + port)
	case l.err != nil && e.Denied:
		return Warning("No agent answers on port "+port+", but the configuration may name another port", "Root can check",
			"sudo awa-agent doctor")
	case errors.Is(l.err, syscall.ECONNREFUSED) && e.lacksSettings() && e.mayRunElsewhere():
		return Warning("No agent answers on port "+port+", but the configuration may name another address",
			"Correct the configuration, then check again", "awa-agent doctor")
	case errors.Is(l.err, syscall.ECONNREFUSED):
		return e.down(ctx)
	case e.Here && system.HerePID() == 0:
		return Fault("The agent is not running, and another program has port "+port, "Start it on a free port", e.start()...)
	case errors.Is(l.err, errKeyless):
		return e.then("reload", Fault("The agent was started without a key, so other agents refuse it",
			"Load the key file"))
	case isAgent && l.otherKey():
		return e.changedKey()
	case isAgent && e.KeyFile == "" && errors.Is(l.err, awa.ErrPlainHTTP): // noKey reports the fault
		return Fine("An agent with a key answers on port " + port)
	case !isAgent:
		return Fault(fmt.Sprintf("Another program uses port %s, so the agent can't use it: %s (pid %d)", port, program, pid),
			"Stop "+program+" if "+e.Name+" doesn't need it, or choose another port with my_port. This shows what started it",
			fmt.Sprintf("systemctl status %d", pid))
	case awa.IsTimeout(l.err):
		return e.needsRestart(Fault, "The agent has port "+port+" and does not answer")
	case program != "":
		return e.needsRestart(Fault, "The agent gives an unexpected answer: "+l.err.Error())
	}
	return Fault("Another program uses port "+port+", so the agent can't use it",
		"Stop that program. As root, find it with", "ss -ltnp 'sport = :"+port+"'")
}

// lacksSettings reports whether the configuration is unreadable, so that the server's settings are only the defaults.
func (s Server) lacksSettings() bool { return s.Broken && s.Settings == nil }

// mayRunElsewhere reports whether the agent may be running although its address doesn't answer.
func (e *exam) mayRunElsewhere() bool {
	if e.Here {
		return system.HerePID() != 0
	}
	return !e.unit().ours || e.unit().active == "active"
}

// otherKey reports whether the running agent's key differs from the key file.
func (l local) otherKey() bool {
	return errors.Is(l.err, trust.ErrOtherKey) || errors.Is(l.err, trust.ErrRefused)
}

// changedKey explains a key file that changed after the agent read it. The other agents show which key is right.
// Reloading a wrong key would cut the agent off from them.
func (e *exam) changedKey() []Finding {
	if e.CheckKeyFile != "" {
		return e.checkKeyRefused(e.Name)
	}
	right, wrong := 0, 0
	for _, a := range e.answers() {
		switch {
		case e.isWell(a):
			right++
		case e.hasOtherKey(a) && !a.own:
			wrong++
		}
	}
	text := "The agent still uses a different key from the one in " + e.KeyFile
	switch {
	case wrong > right:
		return e.copyKey("The key in " + e.KeyFile + " is wrong: the agents use a different key")
	case right > 0:
		return e.then("reload", Fault(text, "Reload the key file"))
	}
	return e.then("reload", Fault(text, "If the other servers use this file's key, load it into the agent"))
}

// checkKeyRefused is the finding for agents that refuse this user's check key. The cluster key may still be right.
func (e *exam) checkKeyRefused(who string) []Finding {
	return Fault("The check key in "+e.CheckKeyFile+" does not work for "+who+", and may be out of date",
		"Root can check the cluster key", "sudo awa-agent doctor")
}

// port returns the local agent's port.
func (e *exam) port() string {
	_, port, _ := net.SplitHostPort(e.Addr)
	return port
}

// setJoin is the remedy for an agent that knows of no other agent. Only the administrator knows a name to put there.
const setJoin = `Set "join" to the name of another server of the cluster`

// down explains why the agent is not running.
func (e *exam) down(ctx context.Context) []Finding {
	listErr := e.list().err
	blocked := isFault(e.keyFault()) || isFault(e.diskIs()) || isFault(configFile(ctx, e))
	hasNoList := len(e.list().nodes) == 0 && (listErr == nil || errors.Is(listErr, fs.ErrNotExist))
	u := e.unit()
	switch {
	case e.Broken, blocked && !u.ours:
		return Fault("The agent is not running", "Fix the faults above, then start it", e.start()...)
	case blocked: // that fault's remedy restarts the service
		return nil
	case u.enabled == "masked":
		return Fault("The agent is not running: its service is masked, which keeps it from starting", "Unmask it, then start it",
			"systemctl unmask awa-agent", "systemctl enable --now awa-agent")
	case hasNoList && !e.First && len(e.Join) == 0:
		return Fault("The agent is not running: it has no node list, and no agent to join is set",
			setJoin+", then start the agent", e.start(e.Open())...)
	case errors.Is(listErr, awa.ErrInUse):
		return Fault("An agent uses "+e.DataDir+", but not port "+e.port(),
			e.otherSettings()+". Restart it", e.start()...)
	case errors.Is(listErr, awa.ErrDamaged):
		return e.damagedList()
	case errors.Is(listErr, fs.ErrNotExist) && e.First && len(e.Join) == 0:
		return Fault("The agent is not running, and has no node list",
			"Start it to create a new cluster (first). If there is a cluster already, set join instead", e.start()...)
	}
	text := "The agent is not running"
	if why := e.lastError(ctx); why != "" {
		text += ". Its last message: " + why
	}
	if e.unit().ours {
		return Fault(text, "Start it. If it exits again, journalctl -u awa-agent shows why", e.start()...)
	}
	if e.Here {
		return Fault(text, "Start it. If it ends again, "+conf.HereLogFile+" says why", e.start()...)
	}
	return Fault(text, "Start it", e.start()...)
}

// damagedList is the fault of an agent that can't start with its node list.
func (e *exam) damagedList() []Finding {
	text := "The agent is not running: its node list " + filepath.Join(e.DataDir, "awa.db") + " is damaged"
	next := "The agent then gets the list from an agent in join"
	if len(e.Join) == 0 {
		next = setJoin
	}
	if store.IsSharedDir(e.DataDir, e.User.UID) {
		return Fault(text, otherDataDir+". "+next, e.start(e.Open())...)
	}
	commands := []string{system.MoveDataAside(e.DataDir, ".damaged")}
	if len(e.Join) == 0 {
		commands = append(commands, e.Open())
	}
	return Fault(text, "Check the disk, then move "+e.DataDir+" on "+e.Name+" aside. "+next, e.start(commands...)...)
}

// reset is the fault of a running agent whose node list is damaged. It has the commands only if the agent is a service
// with a directory of its own, and the cluster can take it back.
func (e *exam) reset(text string) []Finding {
	others := e.witnesses()
	leader := e.status().Leader
	switch {
	case e.Denied: // the data directory is a guess
		return Fault(text, "Check the disk. Root can see the commands that reset the agent", "sudo awa-agent doctor")
	case others == nil, leader == "", leader == e.status().Agent:
		return Fault(text, "Check the disk. No other agent can take this one back yet, so first read "+awa.LostServersPage)
	case !e.unit().ours, store.IsSharedDir(e.DataDir, e.User.UID):
		return Fault(text, "Check the disk, then "+awa.SeeReset)
	}
	remedy := "Check the disk, then move " + e.DataDir + " on " + e.Name + " aside, and get the node list from " +
		others[0].Name
	return Fault(text, remedy, "systemctl stop awa-agent", system.MoveDataAside(e.DataDir, ".damaged"),
		"awa-agent join "+words.ShellWord(others[0].Addr()))
}

// start adds the command that starts the agent.
func (e *exam) start(commands ...string) []string {
	switch {
	case e.unit().ours:
		return append(commands, "systemctl restart awa-agent")
	case e.Here:
		return append(commands, system.HereCommand(system.Restart))
	case e.ConfigFile != "":
		return append(commands, "awa-agent run --config "+words.ShellWord(e.ConfigFile))
	}
	return append(commands, "awa-agent run")
}

// unit is the service's state according to systemd.
type unit struct {
	ours            bool // the service runs the agent being examined
	active, enabled string
	invocation      string // id of its last start
}

func (e *exam) askSystemd(ctx context.Context) unit {
	hasOtherConfig := e.ConfigFile != "" && e.ConfigFile != awa.ConfigFile
	if e.Run == nil || hasOtherConfig {
		return unit{}
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	properties := map[string]string{}
	for line := range strings.Lines(e.Run(ctx, "systemctl", "show", "awa-agent", "--property",
		"LoadState,ActiveState,UnitFileState,InvocationID")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[key] = value
	}
	// Without D-Bus, systemctl prints nothing and the states stay empty.
	return unit{
		ours:       properties["LoadState"] != "not-found",
		active:     properties["ActiveState"],
		enabled:    properties["UnitFileState"],
		invocation: properties["InvocationID"],
	}
}

// lastError returns the last error that the service logged in its latest run.
func (e *exam) lastError(ctx context.Context) string {
	if !e.unit().ours || e.unit().invocation == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	logged := e.Run(ctx, "journalctl", "--quiet", "--priority", "err", "--lines", "1", "--output", "cat",
		"_SYSTEMD_INVOCATION_ID="+e.unit().invocation)
	return awa.CleanText(strings.TrimPrefix(strings.TrimSpace(logged), "awa-agent: "))
}

// service checks that the agent runs as a service and starts at boot.
func service(_ context.Context, e *exam) []Finding {
	u := e.unit()
	switch {
	case !u.ours || u.active == "" || !e.local().runs():
		return nil
	case u.active != "active":
		const text = "The agent was started by hand, not as a service"
		const remedy = "Stop that agent, then start the service"
		_, pid := e.PortUser(e.Addr)
		if pid == 0 {
			return Fault(text, remedy+". Root can see its process", "sudo awa-agent doctor")
		}
		return Fault(text, remedy, fmt.Sprintf("kill %d && tail --pid %[1]d -f /dev/null", pid),
			"systemctl enable --now awa-agent")
	case u.enabled == "disabled":
		return Fault("The service awa-agent does not start at boot", "Enable it", "systemctl enable awa-agent")
	}
	return Fine("The service awa-agent starts at boot")
}
