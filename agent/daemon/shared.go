package daemon

import (
	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/shared"
)

// newKeeper returns the keeper of the cluster's channels.
func (d *Daemon) newKeeper() *shared.Keeper {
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
