package cli

import (
	"strings"
	"testing"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestNotify_adviceForSeveralRecipients(t *testing.T) {
	both, err := channels.Parse("telegram://1:geheim@telegram?chats=71,72")
	testaid.NoError(t, err)
	var out strings.Builder
	testaid.NoError(t, printCommandsForAll(&out, "Run:", "add", both))
	if strings.Count(out.String(), " --all\n") != 2 {
		t.Errorf("it prints %q, want a line for each", &out)
	}
	one := both
	one.Targets = both.Targets[:1]
	if step := removeStep(one); !strings.HasSuffix(step, "notify remove -") {
		t.Errorf("the advice is %q, but a file's entry can't lose one recipient", step)
	}
}

func TestNotifyAdd_namesServersThatLackTheChannel(t *testing.T) {
	c, err := channels.Parse("ntfy://a.example/ops")
	testaid.NoError(t, err)
	with := func(name string, others int) channels.Agent {
		return agentWith(name, awa.Channel{ID: c.IDs()[0], Others: others})
	}
	db := agentWith("db")
	keyless := channels.Agent{Name: "open", Self: &awa.Self{}, Runs: true}
	till := channels.Agent{Name: "till", Notifies: true}
	walled := agentWith("walled", awa.Channel{ID: c.IDs()[0], NoWay: true})
	id := channels.ShortID(c.IDs()[0])
	const unknown = "This server can't see the channels of till.\n"
	const step = "\nOn each of them, run this as root and enter the same URL:\nawa-agent notify add -\n"
	forAll := "To give it to all servers, run:\nawa-agent notify add " + id + " --all\n"
	for name, test := range map[string]struct {
		all  []channels.Agent
		want string
	}{
		"unknown":  {[]channels.Agent{with("web1", 0), till}, unknown + forAll},
		"heard of": {[]channels.Agent{with("web1", 1), till}, "All servers have this channel.\n"},
		"three are not enough": {[]channels.Agent{with("web1", 2), with("web2", 2), with("web3", 2), db},
			"Servers that lack this channel: db.\n" + forAll},
		"no key for --all": {[]channels.Agent{with("web1", 0), db, keyless, till}, unknown +
			"If you haven't yet, run the same command there.\n\nServers that need this channel too: db, open" + step},
		"one sender": {[]channels.Agent{with("web1", 1), walled}, "All servers have this channel.\n" +
			"Only web1 is known to reach the service of " + id + ", so nothing is sent there if\n" +
			"  it dies. Let a second server through the firewall, or give it the proxy or the\n  CA.\n"},
	} {
		var out strings.Builder
		change := channelChange{Channel: c, isAdded: true}
		testaid.NoError(t, change.printOthers(&out, channels.Survey{Agents: test.all}, "web1"))
		if out.String() != test.want {
			t.Errorf("%s: it prints %q, want %q", name, out.String(), test.want)
		}
	}
}
