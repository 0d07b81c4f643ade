package notify

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// A warning has arrived although its attempt failed. The check turns critical again just when a reminder is due.
func TestReminder_doesNotOvertakeAnEscalation(t *testing.T) {
	for seconds := 70; seconds < 100; seconds += 3 {
		withWorld(t, 1, 0, func(w *world) {
			p := w.newPhone(service{options: options{repeat: time.Minute}})
			newJudge(w)
			w.begin()
			n1 := w.named("n1")
			w.setCheck(n1, awa.CheckCritical)
			w.advance(soon)
			w.setBehavior(p.service, failsAfterDelivery)
			w.setCheck(n1, awa.CheckWarning)
			w.advance(time.Duration(seconds) * time.Second)
			w.setCheck(n1, awa.CheckCritical)
			w.advance(time.Minute)
		})
	}
}
