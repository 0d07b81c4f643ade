// Package setup sets up a server for awa-agent init and join: it writes the cluster key and the configuration, starts
// the service, and waits until the agent is online.
//
// It keeps what exists, except that --web replaces the key web, a flag corrects what an earlier join wrote, and the key
// join gets the contacts that the agent needs. It writes each file atomically, so a command that was interrupted can be run
// again, and does the rest.
// Join writes nothing until it has checked the token and the cluster.
//
// For init --here, it keeps all files in the working directory, and starts the agent without a service.
//
// Join has its contact and up to 32 other agents try the hosts that the server could be listed under (hosts.go). If it
// chooses an address, it notes the interface's MAC address in config.ByJoinFile, so that the agent can follow a new
// lease and a clone can't.
package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/agent/host"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// Server is the server to set up. Call Read and SetWeb first, then Init, Join or JoinLine. Before
// InitHere, call ReadHere in place of Read.
type Server struct {
	// ConfigFile is the agent's configuration. Read replaces KeyFile and DataDir if that file sets them.
	ConfigFile, KeyFile, DataDir string

	Root     bool // this process runs as root
	TakeOver bool // Join gives this server the node with its name, whichever agent has it
	Hostname func() (string, error)
	// Start starts the service, or restarts it if its files changed, and reports whether it did either. It is nil
	// without systemd.
	Start func(ctx context.Context, changed bool) (started bool, err error)
	// Check runs check_awa.
	Check func(ctx context.Context, args ...string) error
	// Doctor runs awa-agent doctor.
	Doctor func(ctx context.Context) error

	// Out gets the progress messages.
	Out io.Writer
	// Printf is like fmt.Fprintf, and makes the strings among args safe for a terminal.
	Printf func(w io.Writer, format string, args ...any) error

	file      *config.File // without variables, because the service doesn't get those of this shell
	keys      []trust.Key  // nil if the key file doesn't exist
	host      string       // name or address at which other servers reach this server
	lease     *host.Lease  // of the host, if Join has chosen it
	isHostSet bool         // by --my-host or my_host; otherwise host is the host name until Join chooses one
	port      awa.Port
	localAddr string            // HOST:PORT at which this server reaches its agent
	wanted    []setting         // what write adds, unless the configuration has the key
	replaced  []setting         // what write changes
	written   []setting         // what write has added or changed
	name      string            // the value of --my-name, or ""
	labels    map[string]string // the values of --label
	web       string            // the value of --web, or ""
	isPrivate bool              // new files are for this user alone, and not for the service

	isOutboundOnly bool // by --outbound-only or outbound_only
	isRenamed      bool // --my-name differs from the name that the agent has had
	hasHostFlag    bool // --my-host is given
	isMoving       bool // the node list has this member under another host

	lastWords bytes.Buffer // what Join prints after the table
}

// ThisServer returns the server that this process runs on. The caller sets Doctor and Printf.
func ThisServer(stdout, stderr io.Writer) *Server {
	s := &Server{
		ConfigFile: awa.ConfigFile,
		KeyFile:    awa.ClusterKeyFile,
		DataDir:    awa.DataDir,
		Root:       os.Geteuid() == 0,
		Hostname:   os.Hostname,
		Check:      func(ctx context.Context, args ...string) error { return runCheck(ctx, stdout, stderr, args) },
		Out:        stdout,
	}
	if system.HasSystemd() {
		s.Start = startUnit
	}
	return s
}

// setting is a configuration key with its value in JSON.
type setting struct{ key, value string }

// Read reads the existing configuration and key files. myHost is the value of --my-host, or "".
func (s *Server) Read(myHost string) (err error) {
	s.file, err = config.ReadFile(s.ConfigFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if s.file.Has("key_file") {
		s.KeyFile = s.file.Text("key_file")
	}
	if s.file.Has("data_dir") {
		s.DataDir = s.file.Text("data_dir")
	}
	if s.KeyFile == "" {
		return fmt.Errorf("%s turns the cluster key off: remove key_file from it", s.ConfigFile)
	}
	if _, err := os.Lstat(s.KeyFile); !errors.Is(err, fs.ErrNotExist) {
		if s.keys, err = trust.ReadFile(s.KeyFile, false); err != nil {
			return err
		}
		if _, err := trust.NewClient(s.keys, awa.RoleMember); err != nil {
			return fmt.Errorf("key file %s: %w", s.KeyFile, err)
		}
	}
	s.isOutboundOnly = s.file.IsTrue(awa.KeyOutboundOnly)
	return s.readHost(myHost)
}

// Keys returns the keys of the existing key file, or nil.
func (s *Server) Keys() []trust.Key { return s.keys }

// readHost determines the agent's external and local addresses.
func (s *Server) readHost(myHost string) (err error) {
	host := s.file.Text("my_host")
	isConfigured := s.file.Has("my_host")
	switch {
	case isConfigured && myHost == host:
	case myHost != "" && !s.maySet("my_host"):
		return fmt.Errorf("%s has a different my_host, %s: change it there", s.ConfigFile, host)
	case myHost != "":
		if err := errors.Join(awa.CheckHost(myHost), awa.CheckReachable(myHost)); err != nil {
			return fmt.Errorf("--my-host: %w", err)
		}
		host = myHost
		s.set(setting{"my_host", strconv.Quote(myHost)})
	case !isConfigured:
		if host, err = s.Hostname(); err != nil {
			return fmt.Errorf("the host name can't be read: %w", err)
		}
		if !config.IsHostName(host) {
			return fmt.Errorf("the host name is %s, which other servers can't reach: %s", host, config.SetName)
		}
	}
	if lease := config.LeaseOf(s.ConfigFile, host); lease != nil && myHost == "" {
		if present := lease.Addresses(); len(present) == 1 { // the agent has followed it
			host = present[0]
		}
	}
	s.host = host
	s.hasHostFlag = myHost != ""
	s.isHostSet = isConfigured || s.hasHostFlag
	listen := s.file.Text("listen")
	myPort := s.file.Text("my_port")
	localHost, port, err := awa.ParseAddr(conf.ListenAddr(listen, myPort), awa.DefaultPort)
	if err != nil {
		return fmt.Errorf("%s: listen: %w", s.ConfigFile, err)
	}
	s.localAddr = awa.Addr(localHost, port)
	s.port = port
	if myPort != "" {
		if s.port, err = awa.ParsePort(myPort); err != nil {
			return fmt.Errorf("%s: my_port: %w", s.ConfigFile, err)
		}
	}
	return nil
}

// membership has the ids of a server's cluster and of its agent. cluster is "" if the server has no node list.
type membership struct{ cluster, uid string }

func (s *Server) membership(ctx context.Context) (membership, error) {
	path := filepath.Join(s.DataDir, "awa.db")
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return membership{}, nil
	}
	if self, err := s.ping(ctx); err == nil {
		return membership{self.Cluster, self.UID}, nil
	}
	list, err := store.Open(path)
	if err != nil {
		return membership{}, err
	}
	return membership{list.Meta().Cluster, list.Meta().UID}, list.Close()
}

// ping pings the local agent.
func (s *Server) ping(ctx context.Context) (awa.Self, error) {
	return pingOnce(ctx, s.keys, s.localAddr, time.Second)
}

// pingOnce pings an agent with a new client.
func pingOnce(ctx context.Context, keys []trust.Key, addr string, within time.Duration) (awa.Self, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	client, err := system.NewClient(keys, awa.RoleMember)
	if err != nil {
		return awa.Self{}, err
	}
	defer client.Close()
	return client.Ping(ctx, addr, true)
}
