package daemon

import (
	"log/slog"
	"net"
	"strings"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/checks"
	"are-we-alive/pkg/health"
	"are-we-alive/pkg/notify"
	"are-we-alive/pkg/replica"
)

// Config configures an agent. Validate returns what is wrong with it.
type Config struct {
	// Name, Host and Port are this node as it is on the list. Port 0 is
	// the port that is listened on.
	Name, Host string
	Port       awa.Port
	// Labels and Ephemeral are what the configuration sets of this node's entry beside, see
	// awa.Node.Configure.
	Labels    map[string]string
	Ephemeral string
	// ClusterName is how to call the cluster if it has no name yet.
	ClusterName string
	// Listen is the address to listen on, ADDR or ADDR:PORT, where port 0 is
	// any free one. Without an address it is every one with a key or Insecure,
	// and Host with neither; without a port it is Port, and awa.DefaultPort
	// when that is 0.
	Listen string
	// DataDir is the directory of awa.db; made when it is missing.
	DataDir string
	// First makes a new cluster, Join (host:port each) names agents of the
	// one to join. With both, a new one begins only when none of Join sends its
	// list, and none runs with another key. Both only matter as long as the directory has no list;
	// Join is also asked when the nodes of the list have moved.
	First bool
	Join  []string
	// Rejoin lets an agent register again that was removed from the list. TakeOver lets
	// it register even if another agent has its entry.
	Rejoin, TakeOver bool
	// KeyFile is the file of the cluster's keys, which Reload reads again. ""
	// means no key: anyone who reaches the port may read and edit the list, and only
	// loopback addresses are listened on.
	KeyFile string
	// KeySought is where a key file would be used if there were one, for an agent that was not told to have
	// none. One that had a key before does not start without it.
	KeySought string
	// Insecure without a KeyFile allows other addresses than loopback. With
	// one it only allows that other users may read the file.
	Insecure bool
	// Watch is the time between background sweeps, 5 s when 0.
	Watch time.Duration
	// PingTimeout is the time of one ping, 1 s when 0.
	PingTimeout time.Duration
	// Web is the address of a second port, ADDR, ADDR:PORT or :PORT, where
	// Prometheus reads /metrics and /sd over plain HTTP: anyone who reaches it can
	// read, and nobody edit. "" is none. Without an address it is every one;
	// without a port it is 25484; port 0 is any free one.
	Web string
	// WebNodes is of which nodes /metrics has metrics of their own: all, own or none; ""
	// is of all.
	WebNodes string
	// Clock is this agent's clock, which it sends to others and compares with theirs
	// with it; nil is time.Now. No order of anything hangs on it.
	Clock func() time.Time
	// Timing of the replication; zero fields mean the defaults.
	Timing replica.Timing
	// Ask is asked when the directory has no list and neither First nor Join
	// is given: whether this is the first node, and otherwise an address to join.
	// When nil, Open fails instead.
	Ask func() (first bool, join string, err error)
	// OnEvent is a program that runs when something happened, see package events; "" is none. While something is wrong
	// it runs again after OnEventRepeat; 0 is never.
	OnEvent       string
	OnEventRepeat time.Duration
	// Notify are those who are told of problems without a program, see package notify. While this agent leads and works,
	// it calls Heartbeat, an http or https URL, every minute; the zero URL is none.
	Notify    []notify.Target
	Heartbeat notify.URL
	// Checks are the local checks of this server, by name.
	Checks []checks.Check
	// BootID is made again at each start of the machine; "" reads the kernel's.
	BootID string
	// StopReason is asked why this agent is being stopped, once it is; nil is a signal.
	StopReason func() awa.StopReason
	Log        *slog.Logger
	// Listener and Dial are the network; nil means TCP. A Listener takes the
	// place of Listen.
	Listener net.Listener
	Dial     api.Dial
}

// Validate says in one sentence what is wrong, with awa.ErrBadInput.
func (c Config) Validate() error {
	bad := func(format string, args ...any) error {
		return awa.Faultf(awa.ErrBadInput, format, args...)
	}
	if err := awa.CheckName(c.Name); err != nil {
		return bad("my_name: %v", err)
	}
	if err := awa.CheckHost(c.Host); err != nil {
		return bad("my_host: %v", err)
	}
	if err := awa.CheckReachable(c.Host); err != nil {
		return bad("my_host: %v", err)
	}
	if c.ClusterName != "" {
		if err := awa.CheckClusterName(c.ClusterName); err != nil {
			return bad("cluster_name: %v", err)
		}
	}
	if err := awa.CheckLabels(c.Labels); err != nil {
		return bad("labels: %v", err)
	}
	if err := awa.CheckEphemeral(c.Ephemeral); c.Ephemeral != "" && err != nil {
		return bad("%v", err)
	}
	if c.DataDir == "" {
		return bad("data_dir is empty: name the directory for the node list")
	}
	for _, addr := range c.Join {
		if _, _, err := awa.ParseAddr(addr, awa.DefaultPort); err != nil {
			return bad("join: %v", err)
		}
	}
	if health.SaysLoopback(c.Host) && c.JoinsOthers() {
		return bad("my_host: %s is a loopback address, which the agents at %s can't reach: set a DNS name or IP address",
			c.Host, strings.Join(c.Join, ", "))
	}
	if c.Watch < 0 || c.Watch > 0 && c.Watch < 100*time.Millisecond || c.Watch > time.Hour {
		return bad("watch: use 100ms to 1h, not %s", c.Watch)
	}
	if c.PingTimeout < 0 || c.PingTimeout > 0 && c.PingTimeout < 10*time.Millisecond || c.PingTimeout > 10*time.Second {
		return bad("ping_timeout: use 10ms to 10s, not %s", c.PingTimeout)
	}
	if c.OnEventRepeat < 0 || c.OnEventRepeat > 0 && c.OnEventRepeat < 10*time.Second || c.OnEventRepeat > 24*time.Hour {
		return bad("on_event_repeat: use 10s to 24h, not %s", c.OnEventRepeat)
	}
	if err := c.Heartbeat.CheckHTTP(); err != nil {
		return bad("heartbeat_url %v", err)
	}
	if err := c.requireOldKey(); err != nil {
		return err
	}
	if _, err := c.listenAddr(); err != nil {
		return bad("listen: %v", err)
	}
	if _, err := c.webAddr(); err != nil {
		return bad("web: %v", err)
	}
	return nil
}
