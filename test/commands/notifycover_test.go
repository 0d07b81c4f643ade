package commands

import (
	"path/filepath"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestNotify_channelLosesItsLastNode(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	s := newChatCluster(t, program.NewKey(t), 1).servers[0]
	const warning = "covers no node"
	importShop := func(customer string, patterns ...string) {
		t.Helper()
		rig.Write(t, filepath.Join(s.Dir, "nodes.csv"), "name,ip,label:customer\nshop,127.0.0.4,"+customer+"\n")
		s.want("node import --yes nodes.csv", patterns...)
	}
	importShop("acme", "exit 0$")
	s.want("node add rye 127.0.0.5 --label customer=baker", "exit 0$")
	s.want("node add spelt 127.0.0.6 --label customer=baker", "exit 0$")
	s.want("notify add "+chatURL("typo")+" --label customer=acne", warning, "exit 0$")
	s.want("notify add --local "+chatURL("own")+" --label customer=acne", warning, "exit 0$")
	acme := s.share(chatURL("acme") + " --label customer=acme")
	baker := s.share(chatURL("baker") + " --label customer=baker")

	importShop("acme-ltd", acme+".*"+warning, "!"+baker, "!acne", "exit 0$")
	s.want("node set rye --label customer=baker-ltd", "!"+warning, "exit 0$")
	s.want("node set spelt --label customer=baker-ltd", baker+".*"+warning, "!"+acme, "exit 0$")
	s.want("node set spelt --label customer=baker", "!"+warning, "exit 0$")
	s.want("notify list", acme+` \S+ \S+ `+warning, baker+` \S+ \S+ ok`)
	s.want("node remove spelt", baker+".*"+warning, "!"+acme, "exit 0$")
}
