package attempts

import (
	"testing"
	"time"

	"are-we-alive/agent/notify"
)

func withheldAt(at time.Time, reason notify.Reason, node string) notify.Withheld {
	return notify.Withheld{Since: at, Until: at.Add(10 * time.Second), Subjects: []notify.Subject{{Node: node}},
		Channels: []notify.Hold{{Channel: "a", Reason: reason}}}
}

func TestWithheld_hasItsOwnLimit(t *testing.T) {
	r := Record{Rows: []Row{{Headline: "db1 is offline"}}}
	began := time.Now()
	for i := range withheldRoom {
		r.addWithheld([]notify.Withheld{withheldAt(began.Add(time.Duration(i)*time.Minute), notify.TooShort, "db1")})
	}
	if len(r.Rows) != 1 || !r.DroppedUntil.IsZero() {
		t.Errorf("got the attempts %v, dropped until %v, want the one as before", r.Rows, r.DroppedUntil)
	}
	if gap := r.Withheld[0].Since.Sub(r.WithheldDroppedUntil); len(r.Withheld) != withheldRoom/2 || gap != 50*time.Second {
		t.Errorf("got %d problems from %v after the last dropped one, want the newest half", len(r.Withheld), gap)
	}
}

func TestMergeWithheld(t *testing.T) {
	at := time.Now()
	short := withheldAt(at, notify.TooShort, "db1")
	onDuty := withheldAt(at.Add(3*time.Second), notify.Planned, "db1")
	onDuty.IsOnDuty = true
	later := withheldAt(at.Add(time.Minute), notify.TooShort, "db1")
	lasting := withheldAt(at, notify.Filter, "db1")
	lasting.Lasts = true
	lasting.Until = at.Add(time.Hour)
	told := lasting
	told.Channels = []notify.Hold{{Channel: "a", Reason: notify.Told}}
	for name, c := range map[string]struct {
		web1, web2 notify.Withheld
		since      time.Time
		want       string // the agents of the rows
	}{
		"the agent on duty speaks":    {web1: short, web2: onDuty, want: "web2 "},
		"another node is another row": {web1: short, web2: withheldAt(at, notify.TooShort, "db2"), want: "web1 web2 "},
		"so is a later problem":       {web1: short, web2: later, want: "web1 web2 "},
		"and one that goes on":        {web1: short, web2: lasting, want: "web1 web2 "},
		"another agent has told it":   {web1: lasting, web2: told},
		"one has ended before":        {web1: short, web2: lasting, since: at.Add(time.Minute), want: "web2 "},
	} {
		got := ""
		for _, w := range MergeWithheld([]Answer{
			{Agent: "web1", Withheld: []notify.Withheld{c.web1}},
			{Agent: "web2", Withheld: []notify.Withheld{c.web2}},
		}, c.since, nil) {
			got += w.Agent + " "
		}
		if got != c.want {
			t.Errorf("%s: got rows of %q, want %q", name, got, c.want)
		}
	}
}

func TestMergeWithheld_nodeBringsNoCutOffViewBack(t *testing.T) {
	at := time.Now()
	ofCutOff := withheldAt(at, notify.TooShort, "printer")
	ofCutOff.MayBeCutOff = true
	answers := []Answer{
		{Agent: "web1", Withheld: []notify.Withheld{withheldAt(at, notify.TooShort, "web2")}},
		{Agent: "web2", Withheld: []notify.Withheld{ofCutOff}},
	}
	if got := MergeWithheld(answers, time.Time{}, []string{"printer"}); len(got) != 0 {
		t.Errorf("got %v, want nothing: only web2 was gone", got)
	}
}

func TestMergeWithheld_problemThatComesBackIsOneRow(t *testing.T) {
	ended := withheldAt(time.Now(), notify.Filter, "db1")
	lasting := ended
	lasting.Lasts = true
	lasting.Until = ended.Until.Add(time.Minute)
	answer := Answer{Agent: "web1", Withheld: []notify.Withheld{ended, lasting}}
	got := MergeWithheld([]Answer{answer}, time.Time{}, nil)
	if len(got) != 1 || !got[0].Lasts {
		t.Errorf("got %v, want only the row that lasts", got)
	}
}

// An agent that is cut off doesn't see a local check of another server, so for that agent the problem ends and comes back.
func TestMergeWithheld_cutSplitsNoProblem(t *testing.T) {
	beforeCut := withheldAt(time.Now(), notify.Silenced, "db1")
	beforeCut.IsOnDuty = true
	for _, lasts := range []bool{true, false} {
		whole := withheldAt(beforeCut.Since, notify.Silenced, "db1")
		whole.Until = whole.Since.Add(time.Hour)
		whole.Lasts = lasts
		afterCut := whole
		afterCut.MayBeCutOff = true
		got := MergeWithheld([]Answer{
			{Agent: "web1", Withheld: []notify.Withheld{beforeCut, afterCut}},
			{Agent: "web2", Withheld: []notify.Withheld{whole}},
		}, time.Time{}, nil)
		if len(got) != 1 || !got[0].Until.Equal(whole.Until) {
			t.Errorf("got %v, want one row for the whole time", got)
		}
	}
}
