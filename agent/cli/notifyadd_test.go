package cli

import (
	"strings"
	"testing"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNotifyAdd_namesOnlyServersThatNeedTheChannel(t *testing.T) {
	c, err := channels.Parse("ntfy://a.example/ops")
	testaid.NoError(t, err)
	with := func(name string, others int) channels.Agent {
		return agentWith(name, awa.Channel{ID: c.IDs()[0], Others: others})
	}
	db := agentWith("db")
	till := channels.Agent{Name: "till", Notifies: true, IsOutboundOnly: true, Site: "shop"}
	const unknown = "This server can't see the channels of till.\nIf you haven't yet, run the same command there.\n"
	const step = "\nOn each of them, run this as root and enter the same URL:\nawa-agent notify add -\n"
	for name, test := range map[string]struct {
		all  []channels.Agent
		want string
	}{
		"unknown":  {[]channels.Agent{with("web1", 0), till}, unknown},
		"both":     {[]channels.Agent{with("web1", 0), db, till}, unknown + "\nServers that need this channel too: db" + step},
		"heard of": {[]channels.Agent{with("web1", 1), till}, "All servers have this channel.\n"},
		"one more": {[]channels.Agent{with("web1", 1), with("web2", 1), db, agentWith("mail")},
			"A channel needs three servers, one at each site, and the contacts of an\n  outbound-only server that has it.\n" +
				"\nServers that need this channel too: db" + step},
		"enough": {[]channels.Agent{with("web1", 2), with("web2", 2), with("web3", 2), db, {Name: "offline"}},
			"Enough servers have this channel: web1-web3.\n"},
	} {
		var out strings.Builder
		testaid.NoError(t, channelChange{Channel: c, isAdded: true}.printOthers(&out, test.all, "web1"))
		if out.String() != test.want {
			t.Errorf("%s: it prints %q, want %q", name, out.String(), test.want)
		}
	}
}
