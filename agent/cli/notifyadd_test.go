package cli

import (
	"strings"
	"testing"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNotifyAdd_namesOnlyServersThatLackTheChannel(t *testing.T) {
	c, err := channels.Parse("ntfy://a.example/ops")
	testaid.NoError(t, err)
	has := channels.Agent{Name: "files", Self: &awa.Self{Channels: []awa.Channel{{ID: c.Targets[0].URL.ID()}}}}
	lacks := channels.Agent{Name: "db", Self: &awa.Self{}}
	till := channels.Agent{Name: "till"}
	shop := channels.Agent{Name: "shop"}
	const unknown = "This server can't see the channels of till and shop.\nIf you haven't yet, run the same command there.\n"
	for name, test := range map[string]struct {
		others       []channels.Agent
		isEverywhere bool
		want         string
	}{
		"unknown": {[]channels.Agent{has, till, shop}, false, unknown},
		"both": {[]channels.Agent{lacks, till, shop}, false, unknown + "\nServers that lack this channel: db\n" +
			"On each of them, run this as root and enter the same URL:\nawa-agent notify add -\n"},
		"heard of": {[]channels.Agent{has, till}, true, "All servers have this channel.\n"},
	} {
		var out strings.Builder
		testaid.NoError(t, channelChange{Channel: c, isAdded: true}.printOthers(&out, test.others, test.isEverywhere))
		if out.String() != test.want {
			t.Errorf("%s: it prints %q, want %q", name, out.String(), test.want)
		}
	}
}
