package setup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/host/command"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/trust"
)

// Join sets this server up to join the cluster that has keys. addr is the HOST:PORT of one of its agents, and peer is
// that address as the user wrote it.
func (s *Server) Join(ctx context.Context, peer, addr string, keys []trust.Key) error {
	if s.keys != nil && !slices.ContainsFunc(s.keys, keys[0].Equal) {
		return fmt.Errorf("%s belongs to another cluster: its key is %s, the token's is %s. %s", s.host, s.keys[0].ID(),
			keys[0].ID(), s.howToLeave())
	}
	ownCluster, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	isMember := ownCluster != "" && s.keys != nil
	peerCluster, err := s.clusterAt(ctx, keys, addr, peer)
	switch {
	case err != nil && !isMember:
		return err
	case err != nil: // a member can continue while the other agent is down
		addr = s.localAddr
	case ownCluster != "" && ownCluster != peerCluster:
		return fmt.Errorf("%s has a node list of a different cluster from %s. %s", s.host, peer, s.howToLeave())
	}
	if ownCluster == "" {
		s.wanted = append(s.wanted, setting{"join", "[" + strconv.Quote(peer) + "]"})
	}
	changed, err := s.write(keys)
	if err != nil {
		return err
	}
	return s.bringUp(ctx, changed, addr, "", "")
}

// contactTimeout is how long the server to join at may take to answer.
const contactTimeout = 5 * time.Second

// clusterAt returns the cluster id of the agent at addr. host is the agent's name in errors.
func (s *Server) clusterAt(ctx context.Context, keys []trust.Key, addr, host string) (string, error) {
	self, err := pingOnce(ctx, keys, addr, contactTimeout)
	switch {
	case awa.CauseOf(err) == awa.CauseOtherKey:
		return "", fmt.Errorf("the token doesn't match the cluster of %s: on %[1]s, run awa-agent init --show-join", host)
	case err != nil:
		return "", s.pingFailure(addr, err)
	case self.Cluster == "":
		return "", fmt.Errorf("%s has no node list yet: on %[1]s, run awa-agent init", host)
	}
	return self.Cluster, nil
}

// pingFailure returns the diagnosis of a failed ping of the agent at addr, as an error.
func (s *Server) pingFailure(addr string, err error) error {
	host, port, _ := awa.ParseAddr(addr, awa.DefaultPort) // parse has checked it
	st := awa.ClusterStatus{
		Agent:    s.host,
		Answered: true, // somebody is logged in to this server, so it is not cut off
		Nodes:    []awa.NodeStatus{doctor.FailedContact(awa.Node{Name: host, Host: host, Port: port}, err)},
	}
	f := diagnosis.Diagnose(st, time.Now())[0]
	return fmt.Errorf("%s (%w). %s", f.Line(), err, f.Advice())
}

// howToLeave returns instructions for taking this server out of its cluster.
func (s *Server) howToLeave() string {
	key := command.Quote(s.KeyFile)
	data := command.Quote(strings.TrimRight(s.DataDir, "/"))
	return fmt.Sprintf("To move it, first run: systemctl stop awa-agent; mv %s %[1]s.old; mv %s %[2]s.old", key, data)
}
