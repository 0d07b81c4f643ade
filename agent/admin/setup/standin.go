package setup

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"are-we-alive/agent/server"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// answerPings makes sure that the agent's port answers pings until stop is called, and returns the instance that
// answers. If the agent is not running, it starts a temporary server.
func (s *Server) answerPings(ctx context.Context, keys []trust.Key) (instance string, stop func(), err error) {
	ln, err := net.Listen("tcp", s.listenAddr())
	if err != nil {
		self, err := pingOnce(ctx, keys, s.localAddr, time.Second)
		return self.Instance, func() {}, err
	}
	now := time.Now()
	self := awa.Self{
		Name: "joining", UID: awa.NewUID(), Instance: awa.NewUID(), Version: awa.Version,
		Time: now.Unix(), TimeMS: now.UnixMilli(),
	}
	ring, err := trust.NewAgent(keys, self.UID, self.Name)
	if err != nil {
		ln.Close()
		return "", nil, err
	}
	cfg := server.Config{Log: slog.New(slog.DiscardHandler), Secure: ring.Listener, Role: ring.RoleOf}
	standIn := server.NewStandIn(cfg, self)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		standIn.Serve(ln) // if it fails, so do the pings
	}()
	return self.Instance, func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		standIn.Shutdown(ctx) // its error only says that a ping was cut short
		ln.Close()            // in case Serve had not started
		<-ended
	}, nil
}

// listenAddr returns the address that the agent will listen on.
func (s *Server) listenAddr() string {
	listen := s.file.Text("listen")
	if _, _, err := net.SplitHostPort(listen); err == nil {
		return listen
	}
	return net.JoinHostPort(strings.Trim(listen, "[]"), strconv.Itoa(portOf(s.localAddr)))
}
