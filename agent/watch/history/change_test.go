package history

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// A starved agent misses a goodbye, and lets the last answer stand in for its failed pings. It must still take the
// goodbye from the others, or a planned reboot becomes an alarm.
func TestUpdate_oldAnswerOutdatesNoGoodbye(t *testing.T) {
	var h Node
	answered := time.Now()
	for _, age := range []time.Duration{0, 15 * time.Second} {
		st := awa.NodeStatus{Verdict: awa.Online, Self: &awa.Self{Instance: "a"}, Since: answered.Add(age), Age: age}
		h.Update(&st, st.Since, nil, false)
	}
	goodbye := &awa.Goodbye{At: answered.Add(time.Second), Reason: awa.StopReboot, Instance: "a"}
	st := awa.NodeStatus{Verdict: awa.Offline, Since: answered.Add(20 * time.Second)}
	if changes := h.Update(&st, st.Since, goodbye, false); changes[0].Event.StopReason != awa.StopReboot {
		t.Errorf("the event is %+v, want a planned one", changes[0].Event)
	}
}
