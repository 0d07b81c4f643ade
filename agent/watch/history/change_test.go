package history

import (
	"slices"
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

// A repair can take days, and join must still name the checks that the reinstalled server has lost.
func TestComplete_lastChecksOutlastARestart(t *testing.T) {
	var before Node
	self := &awa.Self{Instance: "a", Checks: []awa.CheckResult{{Name: "disk"}, {Name: "raid"}}}
	online := awa.NodeStatus{Verdict: awa.Online, Self: self, Since: time.Now()}
	before.Update(&online, online.Since, nil, false)

	restarted := Node{Sighting: before.Persistent()}
	offline := awa.NodeStatus{Verdict: awa.Offline}
	restarted.Complete(&offline)
	if want := []string{"disk", "raid"}; !slices.Equal(offline.LastChecks, want) {
		t.Errorf("the last checks are %q, want %q", offline.LastChecks, want)
	}
}
