package setup

import (
	"context"
	"slices"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/shared"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// takeChannels gives this server's agent the cluster's channels at once, and says if the agent at addr has another one in
// its file. contact is that agent's answer.
func (s *Server) takeChannels(ctx context.Context, addr string, contact awa.Self) error {
	if !contact.NotifyURLs {
		return nil
	}
	client, err := system.NewClient(s.keys, awa.RoleMember)
	if err != nil {
		return err
	}
	defer client.Close()
	theirs, err := shared.Exchange(ctx, client, addr, shared.Set{})
	if err != nil { // Compat: an agent without /v1/notify/shared doesn't say which of its channels are URLs.
		for _, c := range contact.Channels {
			theirs.InFile = append(theirs.InFile, c.ID)
		}
	}
	own, err := shared.Exchange(ctx, client, s.localAddr, theirs.Set)
	if err != nil && s.file.Has("notify") { // only an agent knows the ids of its channels
		return nil
	}
	kept := notify.IDs(theirs.Targets())
	if len(kept) > 0 {
		s.Printf(s.Out, "\nThis server sends alarms to the cluster's %s too.\n", words.Count(len(kept), "channel"))
	}
	isLacking := func(id string) bool { return !slices.Contains(kept, id) && !slices.Contains(own.InFile, id) }
	if !slices.ContainsFunc(theirs.InFile, isLacking) {
		return nil
	}
	return s.Printf(s.Out, "\nThis server lacks a notification channel of %s.\n"+
		"To see how it can report a death too, run this on %[1]s:\nawa-agent notify list\n", contact.Name)
}
