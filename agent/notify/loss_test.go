package notify_test

import (
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/sim"
)

const (
	// lossWarmUp is how long a node must be online until its figure can show that it loses no packets.
	lossWarmUp = 10 * time.Minute
	// lossPatience is how long an alarm stays open while its nodes are online, and nothing shows whether it is true.
	lossPatience = 15 * time.Minute
	// blameGap is how long it can take from the end of a link's finding until one of its paths is blamed instead.
	blameGap = 150 * time.Second
)

// withMeasuredLoss runs a test with four agents that have measured their loss for a while.
func withMeasuredLoss(t *testing.T, c sim.Channel, test func(w *sim.World, p *sim.Service)) {
	sim.Run(t, sim.Options{Agents: 4}, func(w *sim.World) {
		c.Name = "phone"
		p := w.AddChannel(c)
		reportHealth(w)
		w.Begin()
		w.Advance(lossWarmUp)
		test(w, p)
	})
}

func TestLoss_ofALink(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{Repeat: 10 * time.Minute}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", sim.LossyLink)
		p.Want(9*time.Minute, "n1: "+say.LosesPackets.Headline("n4")+" / About *%, seen by 3 of 3 agents. Since 00:10 UTC. / "+
			say.LosesPackets.Advice("n4")+". / * node maintain n4 --only PACKET_LOSS --for 1d / All 4 online.")
		p.Want(2*time.Minute, "n1: "+say.LosesPackets.Still("n4")+" after 10 min / *")
		w.ReportLoss("n4", sim.NoLoss)
		p.Want(blameGap+soon, "n1: "+say.LosesPackets.End("n4")+" / All 4 online.")
	})
}

func TestLoss_unrelatedPathIsAnotherAlarm(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", "n2")
		first := p.Want(time.Minute, "n1: "+say.Path("n2", "n4").Headline("")+" / About *")[0]
		w.ReportLoss("n2", "n4")
		p.Want(30 * time.Minute)
		w.ReportLoss("n3", "n1")
		second := p.Want(time.Minute,
			"n1: "+say.Path("n1", "n3").Headline("")+" / * / Still open: * between n2 and n4*")[0]
		w.ReportLoss("n2", sim.NoLoss)
		w.ReportLoss("n4", sim.NoLoss)
		end := p.Want(time.Minute,
			"n1: "+say.Path("n2", "n4").End("")+" / Still open: * n1 and n3*")[0]
		incident := func(d sim.Arrival) string { return d.TextsFor(incidentTarget(t))[0].Incident }
		if incident(first) != incident(end) || incident(first) == incident(second) {
			t.Errorf("the incidents are %s and %s, and %s ends; want two different ones, and the end of the first",
				incident(first), incident(second), incident(end))
		}
		if e := end.Events[0]; e.Node != "n4" || e.Peer != "n2" || e.Code != awa.PacketLoss {
			t.Errorf("the script gets %+v, want PACKET_LOSS of n4 with the peer n2", e)
		}
		w.Maintain("n3", time.Minute)
		p.Want(soon, "n1: n3 is under maintenance / *")
		w.ReportLoss("n3", sim.NoLoss)
		p.Want(soon, "n1: "+say.Path("n1", "n3").End("")+" / *")
	})
}

func TestLoss_relatedPathsAreOneAlarm(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", "n2")
		p.Want(time.Hour, "n1: "+say.Path("n2", "n4").Headline("")+" / *")
		w.ReportLoss("n3", "n2") // it shares an end
		p.Want(10 * time.Minute)
		w.ReportLoss("n4", "n1") // it comes soon after, while the first path recovers
		p.Want(10 * time.Minute)
		w.ReportLoss("n3", sim.NoLoss)
		p.Want(time.Minute)
		w.ReportLoss("n4", sim.NoLoss)
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").End("")+" / All 4 online.")
	})
}

// The path that people know of has left the episode, so they get the one that remains.
func TestLoss_episodeOutlastsItsAlarm(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", "n2")
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").Headline("")+" / *")
		w.ReportLoss("n3", "n2")
		p.Want(time.Minute)
		w.Maintain("n4", time.Hour)
		p.Want(time.Minute, "n1: n4 is under maintenance / *", "n1: "+say.Path("n2", "n3").Headline("")+" / *")
	})
}

func TestLoss_scriptGetsEachPathInItsTime(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{IsScript: true}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", "n2")
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").Headline("")+" / *")
		w.ReportLoss("n3", "n2")
		p.Want(time.Minute, "n1: "+say.Path("n2", "n3").Headline("")+" / *")
		w.ReportLoss("n4", sim.NoLoss)
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").End("")+" / *")
	})
}

func TestLoss_blameMoves(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n2", sim.LossyLink)
		p.Want(time.Minute, "n1: "+say.LosesPackets.Headline("n2")+" / *")
		w.ReportLoss("n2", sim.NoLoss) // a path is only suspected at first
		p.Want(2 * time.Minute)
		w.ReportLoss("n2", "n4")
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").Headline("")+" / * / "+say.Path("n2", "n4").Advice("")+". / All 4 online.")
		w.ReportLoss("n2", sim.LossyLink)
		p.Want(time.Minute)
		w.ReportLoss("n2", "n4")
		p.Want(lossPatience - time.Minute)
		p.Want(2*time.Minute,
			"n1: Packet loss is no longer traced to the link of n2 / Still open: "+say.Path("*", "*").Headline(""))
	})
}

func TestLoss_unknownIsNoEnd(t *testing.T) {
	withMeasuredLoss(t, sim.Channel{}, func(w *sim.World, p *sim.Service) {
		w.ReportLoss("n4", sim.LossyLink)
		p.Want(time.Minute, "n1: "+say.LosesPackets.Headline("n4")+" / *")
		w.Kill("n4")
		p.Want(lossPatience+time.Minute, "n1: "+say.Offline("n4")+" / *")
		w.Start("n4")
		p.Want(lossWarmUp, "n1: "+say.Back("n4")+" after * / All 4 online.")
		w.ReportLoss("n4", sim.Unmeasured)
		p.Want(lossPatience - time.Minute)
		p.Want(2*time.Minute, "n1: Packet loss is no longer measured on the link of n4 / All 4 online.")
	})
}

func TestLoss_routeOfEitherEndGetsAPath(t *testing.T) {
	routes := config.Routes{{Labels: map[string]string{"role": "db"}}}
	withMeasuredLoss(t, sim.Channel{Routes: routes}, func(w *sim.World, p *sim.Service) {
		w.Label("role", "db", "n2")
		w.ReportLoss("n4", "n3")
		p.Want(time.Minute)
		w.ReportLoss("n4", "n2")
		p.Want(time.Minute, "n1: "+say.Path("n2", "n4").Headline("")+" / *")
	})
}
