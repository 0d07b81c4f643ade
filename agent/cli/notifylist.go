package cli

import (
	"cmp"
	"context"
	"io"
	"slices"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/config"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// notifyListCmd is awa-agent notify list.
type notifyListCmd struct {
	target
	Config string `placeholder:"FILE" help:"Configuration file with notify. Default: this server's."`
}

// channelList is the result of awa-agent notify list.
type channelList struct {
	Channels []listedChannel `json:"channels"`
	Unknown  []string        `json:"unknown,omitempty"` // the servers whose channels are unknown

	agents int
}

// listedChannel is a channel in a channelList.
type listedChannel struct {
	ID      string   `json:"id"`
	Service string   `json:"service,omitempty"` // only of this server's channels
	Servers []string `json:"servers"`
	Failing []string `json:"failing,omitempty"`

	isOnlyThere bool // only one of several servers has it
}

// Run lists the channels.
func (c *notifyListCmd) Run(ctx context.Context, std streams) error {
	agents, err := askForChannels(ctx, c.askFlags)
	if err != nil {
		return err
	}
	loaded, err := config.Load(c.Config)
	if err != nil && c.Config != "" { // this server needs no configuration to ask an agent
		return usageError{err}
	}
	var services map[string]string
	if err == nil {
		services = servicesOf(loaded)
	}
	list := newChannelList(agents, services)
	if c.Output == "json" {
		return printJSON(std.out, list)
	}
	return list.print(std.out)
}

// askForChannels returns all agents with their channels.
func askForChannels(ctx context.Context, agent askFlags) ([]channels.Agent, error) {
	return ask(ctx, agent, awa.RoleMember, func(ctx context.Context, c *api.Client, addr string) ([]channels.Agent, error) {
		status, err := c.ClusterStatus(ctx, addr, false)
		if err != nil {
			return nil, err
		}
		return channels.AgentsOf(ctx, c, addr, status), nil
	})
}

// heartbeatService names the heartbeat URL, which is meant to fall silent with its servers.
const heartbeatService = "heartbeat_url"

// servicesOf returns a name without secrets for each channel of a configuration, by id.
func servicesOf(loaded *config.Config) map[string]string {
	names := map[string]string{
		delivery.ScriptID(loaded.OnEvent): "on_event",
		loaded.HeartbeatURL.ID():          heartbeatService,
	}
	for _, t := range loaded.Notify.Targets {
		names[t.URL.ID()] = t.URL.String()
	}
	return names
}

func newChannelList(agents []channels.Agent, services map[string]string) channelList {
	spreads, unknown := channels.Spreads(agents)
	list := channelList{Channels: []listedChannel{}, Unknown: unknown, agents: len(agents)}
	for _, s := range spreads {
		list.Channels = append(list.Channels, listedChannel{ID: channels.ShortID(s.ID), Service: services[s.ID],
			Servers: s.Servers, Failing: s.Failing, isOnlyThere: len(agents) > 1 && len(s.Servers) == 1 && !s.IsElsewhere})
	}
	return list
}

// serversRoom limits the names of servers in a cell or a sentence, in bytes.
const serversRoom = 30

// print prints the list for people.
func (l channelList) print(w io.Writer) (err error) {
	var notes []string
	if len(l.Channels) > 0 {
		err = table(w, "ID\tService\tState\tServers", l.Channels, l.cells)
	} else if len(l.Unknown) < l.agents {
		notes = append(notes, "No channel was found. To get alarms, run awa-agent notify add URL on each server.")
	}
	for _, c := range l.Channels {
		if c.isOnlyThere && c.Service != heartbeatService {
			notes = append(notes, "Only "+c.Servers[0]+" has "+c.ID+", so nothing is sent there if it dies. "+
				"Add it on the other servers.")
		}
	}
	if slices.ContainsFunc(l.Channels, func(c listedChannel) bool { return c.Service == "" }) {
		notes = append(notes, "To see the service behind a ?, run this command as root on a server that has the channel.")
	}
	if len(l.Unknown) > 0 {
		notes = append(notes, "This server can't see the channels of "+words.Names(l.Unknown, serversRoom)+".")
	}
	return cmp.Or(err, printWrapped(w, notes...))
}

func (l channelList) cells(c listedChannel) []string {
	state := "ok"
	if len(c.Failing) > 0 {
		state = "fails on " + words.Names(c.Failing, serversRoom)
	}
	servers := words.Names(c.Servers, serversRoom)
	if len(c.Servers) == l.agents && l.agents > words.Few {
		servers = "all " + words.Count(l.agents, "server")
	}
	return []string{c.ID, cmp.Or(c.Service, "?"), state, servers}
}

// warnOfLostChannels says which channels are gone with the removed servers. before has the agents from before the removal.
func warnOfLostChannels(w io.Writer, before []channels.Agent, removed []string) {
	const remedy = "To get alarms, run awa-agent notify add URL on the remaining servers."
	loss := channels.LossOf(before, removed)
	for _, s := range loss.Channels {
		printWrapped(w, "Warning: only "+words.Names(s.Servers, serversRoom)+" had the channel "+channels.ShortID(s.ID)+
			", so nothing is sent there any more. "+remedy)
	}
	if len(loss.Unknown) > 0 && len(loss.Channels) == 0 {
		printWrapped(w, "Warning: no remaining agent sends notifications, and the channels of "+
			words.Names(loss.Unknown, serversRoom)+" are unknown. "+remedy)
	}
}

// printWrapped prints each text in lines that fit a terminal.
func printWrapped(w io.Writer, texts ...string) (err error) {
	for _, text := range texts {
		for _, line := range wrap("", "  ", text) {
			err = cmp.Or(err, printf(w, "%s\n", line))
		}
	}
	return err
}
