package setup

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"syscall"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// firstUnprivilegedPort is the lowest port that the service's user may open.
const firstUnprivilegedPort = 1024

// SetWeb makes Init and Join set the key web. value comes from --web, and is "" to keep the key. SetWeb fails if the agent
// couldn't open the address, because a restart would then stop an agent that works.
func (s *Server) SetWeb(value string) error {
	s.web = value
	if !s.changesWeb() {
		return nil
	}
	addr, err := daemon.ParseWeb(value)
	if err == nil {
		err = s.checkWeb(addr)
	}
	if err != nil {
		return fmt.Errorf("--web: %w", err)
	}
	s.set(setting{"web", strconv.Quote(value)})
	return nil
}

// changesWeb reports whether --web differs from the configuration.
func (s *Server) changesWeb() bool { return s.web != "" && s.web != s.file.Text("web") }

// checkWeb returns an error if the agent couldn't serve its page at addr.
func (s *Server) checkWeb(addr string) error {
	port := portOf(addr)
	switch {
	case port == 0:
		return fmt.Errorf("port 0 changes at every start: use a port such as %s", awa.DefaultWebPort)
	case port == portOf(s.localAddr):
		return fmt.Errorf("%d is the agent's own port: use another, such as %s", port, awa.DefaultWebPort)
	case port < firstUnprivilegedPort && s.Start != nil:
		return fmt.Errorf("the service can't open a port below %d: use another, such as %s", firstUnprivilegedPort,
			awa.DefaultWebPort)
	}
	ln, err := net.Listen("tcp", addr)
	if err == nil {
		return ln.Close()
	}
	if !errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%w: use an address of %s, or :%d for all", err, s.host, port)
	}
	if old, _ := daemon.ParseWeb(s.file.Text("web")); portOf(old) == port { // the agent has it
		return nil
	}
	return fmt.Errorf("another program uses port %d: stop it, or use another port", port)
}

// portOf returns the port of HOST:PORT, or 0.
func portOf(addr string) int {
	_, port, _ := net.SplitHostPort(addr)
	n, _ := strconv.Atoi(port)
	return n
}

// webNeedsRestart reports whether the agent has yet to apply --web. After an interrupted run, the configuration has the
// value already.
func (s *Server) webNeedsRestart() bool {
	if s.web == "" {
		return false
	}
	return s.changesWeb() || s.isPending("web")
}

// isPending reports whether the agent must restart to apply a key of the configuration.
func (s *Server) isPending(key string) bool {
	pending, err := s.file.Pending(s.DataDir)
	return err == nil && slices.Contains(pending.Restart, key)
}

// describePage returns lines with the address of the status page and who can read it, or "" without --web.
func (s *Server) describePage() string {
	addr, err := daemon.ParseWeb(s.web)
	if err != nil || portOf(addr) == 0 {
		return ""
	}
	host, port, _ := net.SplitHostPort(addr)
	readers := "Anyone who reaches port " + port
	switch {
	case host == "" || net.ParseIP(host).IsUnspecified():
		host = s.host
	case diagnosis.IsLoopbackHost(host):
		readers = "Every user of this server"
	}
	return fmt.Sprintf("\nStatus page: http://%s/\n%s can read it without a key: node names, addresses, labels,\n"+
		"the output of local checks, and events. It can't change anything.\n", net.JoinHostPort(host, port), readers)
}
