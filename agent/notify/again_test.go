package notify

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// The service may have delivered the crash, although the attempt failed and a maintenance has replaced it.
func TestAgain_crashBeforeMaintenance(t *testing.T) {
	withHealthPhone(t, 3, func(w *world, p phone) {
		n3 := w.named("n3")
		w.setBehavior(p.service, failsAfterDelivery)
		w.crashBriefly(n3)
		if first := p.inboxAfter(soon)[0]; first.Title != "n3 rebooted unexpectedly" || first.Again {
			t.Fatalf("the first message is %+v", first.Message)
		}
		w.maintain(n3, 30*time.Second)
		w.hang(n3)
		w.setBehavior(p.service, accepts)
		p.inboxAfter(50 * time.Second)
		p.inbox = nil
		w.resume(n3)
		if all := p.want(time.Minute, "n1: n3 rebooted unexpectedly / *"); !all[0].Again {
			t.Error("the second message about the crash doesn't say that it may be a repeat")
		}
	})
}

// The sender of an alarm dies while the service is slow to confirm its end.
func TestAgain_endOfALostSender(t *testing.T) {
	withPhone(t, 3, 1, func(w *world, p phone) {
		w.kill(w.named("t1"))
		p.want(time.Minute, "n1: t1 is offline / *")
		w.setBehavior(p.service, isSlow)
		w.start(w.named("t1"))
		p.want(20*time.Second, "n1: t1 is back *")
		w.setBehavior(p.service, accepts)
		w.stop(w.named("n1"), awa.StopReboot)
		if all := p.want(time.Minute, "n*: t1 is back *"); !all[0].Again {
			t.Error("the second end doesn't say that it may be a repeat")
		}
	})
}

// A slow message of another agent has named an alarm as open, so its sender ends it a second time.
func TestAgain_reopenedAlarm(t *testing.T) {
	s, d := decideAfter(2, bigCluster(3, "n1"))
	_, changed, _ := s.compose(d)
	alarm := changed[0]

	recovered := bigCluster(3, "n1")
	recovered.Nodes[2].Verdict = awa.Online
	s, _ = decideAfter(6, recovered)
	s.ledger = s.ledger.withSent([]record{alarm}, alarm.At)
	m, end, _ := s.compose(decide(s))
	if len(end) != 1 || m.Again {
		t.Fatalf("the first end is %+v", m)
	}

	alarm.Stamp = end[0].Stamp + 1
	s.ledger = s.ledger.withSent(end, alarm.At).withSent([]record{alarm}, alarm.At)
	if m, end, _ = s.compose(decide(s)); len(end) != 1 || !m.Again {
		t.Errorf("the second end is %+v", m)
	}
}
