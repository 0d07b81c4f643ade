package notify

import (
	"net/http"
	"testing"
	"time"
)

func TestFailedTest_lastsUntilOnePasses(t *testing.T) {
	inOffice(t, 1, func(o *office) {
		o.setStatus(http.StatusInternalServerError)
		o.test(o.agents[0])
		o.pass(time.Minute)
		o.setStatus(0)
		o.want(3 * time.Hour) // a late repeat could wake somebody
		o.wantFailing(o.agents[0], true)
		o.wantFailing(o.restarted(0), true)
		if v, _ := o.agents[0].latest(); o.agents[0].failsToDeliver() || anyChannelFails(v) {
			t.Error("a failed test stops the heartbeat")
		}
		o.test(o.agents[0])
		o.want(10*time.Minute, "This URL works")
		o.wantFailing(o.agents[0], false)
		o.wantFailing(o.restarted(0), false)
	})
}

func TestFailedTest_healsAfterABlip(t *testing.T) {
	for _, blip := range []time.Duration{5 * time.Second, 40 * time.Second} {
		inOffice(t, 1, func(o *office) {
			o.setStatus(http.StatusInternalServerError)
			o.test(o.agents[0])
			o.pass(blip)
			o.wantFailing(o.agents[0], true)
			o.setStatus(0)
			o.want(10*time.Minute, "This URL works")
			o.wantFailing(o.agents[0], false)
		})
	}
}
