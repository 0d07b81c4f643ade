package daemon

import (
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/shared"
)

// newChannelKeeper returns the shared.Keeper, which stores the cluster's channels and exchanges them with other agents.
func (d *Daemon) newChannelKeeper() *shared.Keeper {
	member := func() (cluster string, isListed bool) {
		m := d.store.Meta()
		_, isListed = d.store.Agent(m.UID)
		return m.Cluster, isListed
	}
	settle := func() []string {
		d.dispatcher.AwaitFirstTests(d.tester.running)
		return notify.IDs(d.tester.configured().Notify)
	}
	return shared.NewKeeper(shared.Config{
		DataDir: d.cfg.DataDir, Client: d.client, Member: member, Use: d.tester.share, Settle: settle, Log: d.log,
	})
}
