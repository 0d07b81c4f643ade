package daemon

import (
	"fmt"
	"syscall"

	"are-we-alive/agent/watch"
	"are-we-alive/pkg/awa"
)

// Every connection and open file takes a file descriptor. The process's limit is divided up once, at startup, so that
// no part can starve another. Above all, outgoing connections must not starve the agent's port or its disk.
const (
	// ownFiles is reserved for everything but connections: the log, the list database, the listeners,
	// the key file, the resolver and the poller. An idle agent uses ten.
	ownFiles = 18
	// minFiles is the lowest limit at which an agent starts. Fewer would not allow one ping and one connection for each
	// kind of caller.
	minFiles = 50
	// spareFiles is what an agent needs besides two for each node: for checks,
	// strangers, retries and second opinions.
	spareFiles = 128
	// At a limit of plentyFiles or more, only pings of silent nodes are restricted. They get the descriptors beyond
	// nonPingFiles.
	plentyFiles = 20_000
	// nonPingFiles is reserved for 8,192 connections to the agent's port, 1,280 to the web port, 2,000 kept connections to
	// other agents, and 500 calls that are not pings.
	nonPingFiles = ownFiles + 8192 + 1280 + keptConnections + 500
	// minRetries is the number of concurrent retries reserved if there is not room for one per ping.
	minRetries = 1024
	// otherCalls is the minimum for calls that are not pings: Raft streams to four other voters, pushes, syncs and
	// forwarded edits. Beyond enoughCalls, they get only a quarter of the outgoing descriptors.
	otherCalls  = 10
	enoughCalls = 16
)

// descriptors divides the open-file limit among an agent's parts. A zero field means no limit.
type descriptors struct {
	limit   int
	port    int // connections at the agent's port
	web     int // connections at the web port
	pings   int // concurrent pings and second opinions
	retries int // pings that are retried over a second connection
	calls   int // descriptors for calls that are not pings
	kept    int // connections to others that stay open for the next sweep
	held    int // kept connections plus ping attempts
}

// divideFiles divides up an open-file limit.
func divideFiles(limit int, withWeb bool) descriptors {
	if limit >= plentyFiles {
		free := limit - nonPingFiles
		pings := min(watch.DefaultMaxOpen, free-minRetries)
		retries := min(pings, free-pings)
		// Opening a connection doubles the cost of a ping, and TLS multiplies it. So kept connections can use any
		// descriptors that pings leave free.
		held := keptConnections + free
		return descriptors{limit: limit, pings: pings, retries: retries, kept: min(watch.DefaultMaxOpen, held), held: held}
	}
	left := limit - ownFiles
	d := descriptors{limit: limit}
	if withWeb {
		d.web = min(64, max(2, left/16))
	}
	d.port = (left - d.web) / 2
	left -= d.web + d.port
	d.calls = max(otherCalls, min(left/2, enoughCalls), left/4)
	d.pings = max(1, (left-d.calls-opinionFiles)/pingFiles)
	d.kept = max(d.pings, d.pingDescriptors()-pingFiles*watch.DefaultInFlight)
	return d
}

// A ping makes at most two attempts, and three agents are asked for second opinions at once.
const (
	pingFiles    = 2
	opinionFiles = 3
)

// pingDescriptors is how many descriptors pings and second opinions may have.
func (d descriptors) pingDescriptors() int { return d.pings*pingFiles + opinionFiles }

// filesNeeded returns the open-file limit needed for n nodes, with one connection to and one from each.
func filesNeeded(n int) int { return ownFiles + spareFiles + 2*n }

// budgetFiles reads the open-file limit and divides it up. Go has already raised the soft limit to the hard limit.
func (d *Daemon) budgetFiles() error {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return fmt.Errorf("read the open-file limit: %w", err)
	}
	limit := int(min(files.Cur, 1<<30))
	if limit < minFiles {
		return awa.Faultf(awa.ErrBadInput, "the open-file limit is %d, and an agent needs at least %d, preferably %d: "+
			"raise LimitNOFILE= or ulimit -n", limit, minFiles, filesNeeded(100))
	}
	d.files = divideFiles(limit, d.cfg.Web != "")
	return nil
}

// warnOfLowFileLimit logs when the limit is too low for the list.
func (d *Daemon) warnOfLowFileLimit() {
	n := len(d.store.Nodes())
	if need := filesNeeded(n); d.files.limit < need {
		d.log.Warn("the open-file limit is low for this list, so checks are slower",
			"limit", d.files.limit, "needed", need, "nodes", n,
			"remedy", "raise LimitNOFILE= in the systemd unit, or ulimit -n in the shell")
	}
}
