package setup

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/admin/system"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// Join sets this server up to join the cluster that has keys. It uses the first of peers that answers.
func (s *Server) Join(ctx context.Context, peers []Peer, keys []trust.Key) error {
	if s.keys != nil && !slices.ContainsFunc(s.keys, keys[0].Equal) {
		return fmt.Errorf("%s belongs to another cluster: its key is %s, the token's is %s. %s", s.host, s.keys[0].ID(),
			keys[0].ID(), s.howToLeave())
	}
	ownCluster, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	isMember := ownCluster != "" && s.keys != nil
	at, err := s.findContact(ctx, keys, peers)
	addr := at.addr()
	switch {
	case err != nil && (!isMember || s.becomesOutboundOnly()):
		return err
	case err != nil: // a member can continue while the other agent is down
		addr = s.localAddr
	case ownCluster != "" && ownCluster != at.self.Cluster:
		return fmt.Errorf("%s has a node list of a different cluster from %s. %s", s.host, at.Text, s.howToLeave())
	}
	if err := s.consult(ctx, keys, at, ownCluster == ""); err != nil {
		return err
	}
	switch {
	case s.isOutboundOnly && err == nil:
		s.keepContacts(peers)
	case ownCluster == "":
		s.wanted = append(s.wanted, setting{"join", "[" + strconv.Quote(at.Text) + "]"})
	}
	changed, err := s.write(keys)
	if err != nil {
		return err
	}
	if s.isOutboundOnly && !s.becomesOutboundOnly() {
		s.Printf(s.Out, "This server is outbound-only. To change that, remove outbound_only and restart its agent.\n")
	}
	if err := s.bringUp(ctx, changed, addr, "", ""); err != nil {
		return err
	}
	return s.compareChannels(ctx, at.self)
}

// consult asks the contact whether this server can join as it is set up, and chooses the hosts for a new server. A member
// keeps its name and its host.
func (s *Server) consult(ctx context.Context, keys []trust.Key, at contact, isNew bool) error {
	client, err := system.NewClient(keys, awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	if s.becomesOutboundOnly() || (s.isOutboundOnly && isNew) {
		if err := s.checkListeners(ctx, client, at); err != nil {
			return err
		}
	}
	if !isNew {
		return nil
	}
	if err := s.checkName(ctx, client, at); err != nil {
		return err
	}
	return s.chooseHosts(ctx, client, keys, at)
}

// compareChannels says if another agent has a channel that this server lacks. contact is the answer of one of them.
func (s *Server) compareChannels(ctx context.Context, contact awa.Self) error {
	const namesRoom = 20
	client, err := system.NewClient(s.keys, awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	own, err := s.ping(ctx)
	if err != nil && s.file.Has("notify") { // only an agent knows the ids of its channels
		return nil
	}
	others, _ := channels.Others(ctx, client, s.localAddr) // on error, only the contact is compared
	var names []string
	for _, a := range append(others, channels.Agent{Name: contact.Name, Self: &contact}) {
		if a.HasMoreThan(own) && !slices.Contains(names, a.Name) {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return s.Printf(s.Out, "\nThis server lacks a notification channel of %s.\n"+
		"So that it can report a death too, run this and enter the channel's URL:\nawa-agent notify add -\n",
		words.Names(names, namesRoom))
}

// howToLeave returns instructions for taking this server out of its cluster.
func (s *Server) howToLeave() string {
	key := awa.ShellWord(s.KeyFile)
	data := awa.ShellWord(strings.TrimRight(s.DataDir, "/"))
	return fmt.Sprintf("To move it, first run: systemctl stop awa-agent; mv %s %[1]s.old; mv %s %[2]s.old", key, data)
}
