package notify

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// withMeasuredLoss runs a test with four agents that have measured their loss for a while.
func withMeasuredLoss(t *testing.T, o options, test func(w *world, p phone)) {
	withWorld(t, 4, 0, func(w *world) {
		p := w.newPhone(service{options: o})
		w.enableHealth()
		w.begin()
		w.advance(lossWarmUp)
		test(w, p)
	})
}

func TestLoss_ofALink(t *testing.T) {
	withMeasuredLoss(t, options{repeat: 10 * time.Minute}, func(w *world, p phone) {
		w.setLoss(w.named("n4"), true, nil)
		p.want(9*time.Minute, "n1: n4 is losing packets / About *%, seen by 3 of 3 agents. Since 00:10. / "+
			"Check the cable and switch port of n4. / All 4 online.")
		p.want(2*time.Minute, "n1: n4 is still losing packets after 10 min / *")
		w.setLoss(w.named("n4"), false, nil)
		p.want(blameGap+soon, "n1: n4 has stopped losing packets / All 4 online.")
	})
}

func TestLoss_eachPathIsOneAlarm(t *testing.T) {
	withMeasuredLoss(t, options{}, func(w *world, p phone) {
		n2, n3, n4 := w.named("n2"), w.named("n3"), w.named("n4")
		w.setLoss(n4, false, n2)
		first := p.want(time.Minute, "n1: Packets are being lost between n2 and n4 / About *")[0]
		w.setLoss(n2, false, n4)
		p.want(time.Minute)
		w.setLoss(n4, false, n3)
		second := p.want(time.Minute, "n1: Packets are being lost between n3 and n4 / * / Still open: * between n2 and n4*")[0]
		w.setLoss(n2, false, nil)
		end := p.want(time.Minute, "n1: Packets are no longer being lost between n2 and n4 / Still open: * n3 and n4*")[0]
		incident := func(d arrival) string { return d.TextsFor(incidentTarget)[0].Incident }
		if incident(first) != incident(end) || incident(first) == incident(second) {
			t.Errorf("the incidents are %s and %s, and %s ends", incident(first), incident(second), incident(end))
		}
		if e := end.Events[0]; e.Node != "n4" || e.Peer != "n2" || e.Code != awa.PacketLoss {
			t.Errorf("the script gets %+v", e)
		}
		w.maintain(n3, time.Minute)
		p.want(soon, "n1: n3 is under maintenance / *")
		w.setLoss(n4, false, nil)
		p.want(soon, "n1: Packets are no longer being lost between n3 and n4 / *")
	})
}

func TestLoss_blameMoves(t *testing.T) {
	withMeasuredLoss(t, options{}, func(w *world, p phone) {
		n2, n4 := w.named("n2"), w.named("n4")
		w.setLoss(n2, true, nil)
		p.want(time.Minute, "n1: n2 is losing packets / *")
		w.setLoss(n2, false, nil) // a path is only suspected at first
		p.want(2 * time.Minute)
		w.setLoss(n2, false, n4)
		p.want(time.Minute, "n1: Packets are being lost between n2 and n4 / * ends. / All 4 online.")
		w.setLoss(n2, true, nil)
		p.want(time.Minute)
		w.setLoss(n2, false, n4)
		p.want(lossPatience - time.Minute)
		p.want(2*time.Minute, "n1: Packet loss is no longer traced to the link of n2 / Still open: Packets are being lost *")
	})
}

func TestLoss_unknownIsNoEnd(t *testing.T) {
	withMeasuredLoss(t, options{}, func(w *world, p phone) {
		n4 := w.named("n4")
		w.setLoss(n4, true, nil)
		p.want(time.Minute, "n1: n4 is losing packets / *")
		w.kill(n4)
		p.want(lossPatience+time.Minute, "n1: n4 is offline / *")
		w.start(n4)
		p.want(lossWarmUp, "n1: n4 is back after * / All 4 online.")
		w.change("n4 measures nothing", func() { n4.loss.measured = false })
		p.want(lossPatience - time.Minute)
		p.want(2*time.Minute, "n1: Packet loss is no longer measured on the link of n4 / All 4 online.")
	})
}

func TestLoss_routeOfEitherEndGetsAPath(t *testing.T) {
	withMeasuredLoss(t, options{routes: Routes{{Labels: map[string]string{"role": "db"}}}}, func(w *world, p phone) {
		n2, n3, n4 := w.named("n2"), w.named("n3"), w.named("n4")
		w.change("n2 gets a label", func() { n2.node.Labels = map[string]string{"role": "db"} })
		w.setLoss(n4, false, n3)
		p.want(time.Minute)
		w.setLoss(n4, false, n2)
		p.want(time.Minute, "n1: Packets are being lost between n2 and n4 / *")
	})
}
