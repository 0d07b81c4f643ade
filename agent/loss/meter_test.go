package loss

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

// printer is the id of the node that is watched by ping.
const printer = 100

// site is some agents and a printer. The agents exchange what their pings would carry.
type site struct {
	meters []*Meter
	check  int
	// loses reports whether every fifth sample from an agent to a node is lost. Agents have their index as their id.
	loses func(from, to int) bool
	dead  map[int]bool
	// dropsAtRandom reports whether a further sample is lost, and labels are those of each agent. Both may be nil.
	dropsAtRandom func(from, to int) bool
	labels        map[int]map[string]string
}

func newSite(agents int) *site {
	s := &site{loses: func(_, _ int) bool { return false }, dead: map[int]bool{}}
	for range agents {
		s.meters = append(s.meters, NewMeter(awa.DefaultWatch, time.Now))
	}
	return s
}

func (s *site) agentNode(i int) awa.Node {
	return awa.Node{ID: uint64(i), Name: fmt.Sprint("n", i), UID: fmt.Sprint("uid", i), Labels: s.labels[i]}
}

// run makes all living agents check all nodes for some minutes.
func (s *site) run(minutes int) {
	for range minutes * slotChecks {
		time.Sleep(awa.DefaultWatch) // on the clock of synctest
		s.check++
		for from := range s.meters {
			if !s.dead[from] {
				s.sweep(from)
			}
		}
	}
}

func (s *site) sweep(from int) {
	m := s.meters[from]
	sample := func(to int) {
		isDropped := s.dropsAtRandom != nil && s.dropsAtRandom(from, to)
		m.Add(uint64(to), isDropped || (s.loses(from, to) && s.check%5 == 0))
	}
	var nodes []awa.NodeStatus
	for to, other := range s.meters {
		st := awa.NodeStatus{Node: s.agentNode(to), Verdict: awa.Offline}
		if !s.dead[to] && to != from {
			other.Heard(s.agentNode(from).UID, m.Report(uint64(to)))
			sample(to)
			st.Verdict = awa.Online
			st.Self = &awa.Self{}
			st.Self.Loss, st.Self.Echoes = other.Own()
		}
		nodes = append(nodes, st)
	}
	sample(printer)
	byPing := awa.Node{ID: printer, Name: "printer"}.WithMarks(awa.KindPing.Marks())
	m.Update(s.agentNode(from), append(nodes, awa.NodeStatus{Node: byPing, Verdict: awa.Online}))
}

// expect compares what each agent says about itself, and what the first one says about the printer.
func (s *site) expect(t *testing.T, want string) {
	t.Helper()
	got := ""
	for _, m := range s.meters {
		own, _ := m.Own()
		got += blameOf(own) + " "
	}
	got += blameOf(s.meters[0].Of(printer))
	if got != want {
		t.Errorf("after %d checks: got %q, want %q", s.check, got, want)
	}
}

func blameOf(l *awa.Loss) string {
	switch {
	case l == nil:
		return "?"
	case l.Link != nil:
		return fmt.Sprintf("link:%d/%d", l.Link.SeenBy, l.Link.Of)
	case len(l.Paths) > 0:
		return "path:" + l.Paths[0].From
	}
	return "ok"
}

func TestMeter_blamesAndEnds(t *testing.T) {
	for name, c := range map[string]struct {
		loses func(from, to int) bool
		want  string
	}{
		"inbound":               {func(_, to int) bool { return to == 1 }, "ok link:2/2 ok ok"},
		"outbound":              {func(from, _ int) bool { return from == 1 }, "ok link:2/2 ok ok"},
		"one path":              {func(from, to int) bool { return from == 2 && to == 1 }, "ok path:n2 ok ok"},
		"printer":               {func(_, to int) bool { return to == printer }, "ok ok ok link:3/3"},
		"a path to the printer": {func(from, to int) bool { return from == 2 && to == printer }, "ok ok ok path:n2"},
		"the observer's link":   {func(from, to int) bool { return from == 0 || to == 0 }, "link:2/2 ok ok ?"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(3)
				s.run(2)
				s.expect(t, "? ? ? ?")
				s.run(10)
				s.expect(t, "ok ok ok ok")
				healthy := s.loses
				s.loses = c.loses
				s.run(7)
				s.expect(t, c.want)
				s.loses = healthy
				s.run(10)
				s.expect(t, "ok ok ok ok")
			})
		})
	}
}

func TestMeter_deadAgentsDontExcuseALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(5)
		s.run(10)
		s.dead = map[int]bool{3: true, 4: true}
		s.loses = func(_, to int) bool { return to == 1 }
		s.run(5)
		s.expect(t, "ok link:2/2 ok ok ok ok")
	})
}

func TestMeter_restartDoesNotEndALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(5)
		s.loses = func(from, _ int) bool { return from == 1 }
		s.run(10)
		s.meters[1] = NewMeter(awa.DefaultWatch, time.Now)
		s.run(2)
		s.expect(t, "ok ? ok ok ok ok")
		s.run(1)
		s.expect(t, "ok link:4/4 ok ok ok ok")
	})
}

func TestHistory_rareSamplesExpire(t *testing.T) {
	h := history{interval: awa.DefaultWatch}
	for minute := range time.Duration(30) {
		h.add(minute < 19, minute*time.Minute)
	}
	if h.samples.Len() != 11 || h.samples.Lost() != 0 {
		t.Errorf("the samples are %v, want those of the last ten minutes", h.samples)
	}
}

func TestMeter_firstAgentWithSamplesWaitsForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(3)
		for range minSamples {
			s.meters[0].Add(printer, true)
		}
		s.sweep(0)
		if l := s.meters[0].Of(printer); l.IsLossy() {
			t.Errorf("%s is blamed at once", blameOf(l))
		}
	})
}
