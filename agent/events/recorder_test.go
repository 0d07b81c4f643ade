package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/events"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// list is an events.List that returns at most two changes per page.
type list struct {
	*awa.List
	changes []awa.Change
	copies  int // calls of Nodes
}

func (l *list) Meta() awa.Meta { return awa.Meta{} }

func (l *list) Position() (at awa.Position) {
	for _, c := range l.changes {
		at = awa.Position{State: c.ID, Digest: at.Digest.Next(c)}
	}
	return at
}

func (l *list) Nodes() []awa.Node {
	l.copies++
	return l.List.Nodes()
}

func (l *list) Page(since uint64, _ int) ([]awa.Change, error) {
	return l.changes[since:min(int(since)+2, len(l.changes))], nil
}

func (l *list) edit(t *testing.T, action awa.Action, by, data string) {
	d := l.Draft()
	e := awa.Edit{Action: action, Data: fmt.Appendf(nil, `{"by":%q,"host":"h","port":1,%s}`, by, data)}
	c, _, err := d.Decide(e, 0, 0)
	testaid.NoError(t, err)
	d.Commit()
	l.changes = append(l.changes, c)
}

// The recorder reads the whole list only after it was replaced, whatever the length of the new one.
func TestRecordEdits_replacedList(t *testing.T) {
	listOf := func(names ...string) list {
		l := list{List: awa.NewList()}
		for _, name := range names {
			l.edit(t, awa.Create, "ann", fmt.Sprintf(`"name":%q`, name))
		}
		return l
	}
	l := listOf("n1")
	s := &fakeStore{}
	log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
	recorder := events.NewRecorder(&l, log)
	recorder.Begin("n1")
	l.copies = 0
	l.edit(t, awa.Create, "ann", `"name":"n2"`)
	l.edit(t, awa.Create, "ann", `"name":"n3"`)
	recorder.RecordEdits()
	if l.copies > 0 {
		t.Error("an edit made it read the whole list")
	}
	l = listOf("n1", "n2")
	recorder.RecordEdits()
	l = listOf("n1")
	l.edit(t, awa.Delete, "bob", `"id":1`)
	l.edit(t, awa.Create, "bob", `"name":"n2"`)
	recorder.RecordEdits()

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	testaid.NoError(t, log.Run(ctx))
	var got []string
	for _, e := range s.all[1:] {
		got = append(got, fmt.Sprint(e.Node, " ", e.Kind))
	}
	if want := []string{"n2 joined", "n3 joined", "n3 removed", "n1 removed"}; !slices.Equal(got, want) {
		t.Errorf("the events are %q, want %q", got, want)
	}
}

// An event about the list names the author of its edit. A maintenance that expires has none.
func TestHistory_authors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := &list{List: awa.NewList()}, &fakeStore{}
		edit := func(action awa.Action, by, data string) { l.edit(t, action, by, data) }
		until := fmt.Sprintf(`,"maintenance":%q`, time.Now().Add(time.Hour).Format(time.RFC3339))
		edit(awa.Create, "ann", `"name":"n1"`)
		edit(awa.Create, "ann", `"name":"n2"`+until)
		edit(awa.Create, "ann", `"name":"n3"`+until)
		log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
		recorder := events.NewRecorder(l, log)
		recorder.Begin("n1")
		<-time.After(time.Hour)
		edit(awa.Delete, "bob", `"id":1`)
		edit(awa.Update, "cid", `"id":2,"name":"n2","maintenance":null`)
		edit(awa.Update, "dan", `"id":3,"name":"n3","labels":{"a":"b"}`)
		edit(awa.Create, "eve", `"name":"n4"`)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		recorder.RecordEdits()
		testaid.NoError(t, log.Run(ctx))
		var got []string
		for _, e := range s.all[1:] {
			got = append(got, fmt.Sprint(e.Node, " ", e.Kind, " by ", e.By))
		}
		want := []string{"n1 removed by bob", "n2 maintenance_ended by cid",
			"n3 maintenance_ended by ", "n4 joined by eve"}
		if !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
		if last := s.all[len(s.all)-1]; !last.Added {
			t.Errorf("n4 has no agent, but its event is %+v", last)
		}
	})
}

func TestRecordEdits_silences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := &list{List: awa.NewList()}, &fakeStore{}
		until := time.Now().Add(time.Hour).Format(time.RFC3339)
		raid := fmt.Sprintf(`{"code":"CHECK:raid","until":%q}`, until)
		disk := fmt.Sprintf(`{"code":"DISK_FULL","until":%q}`, until)
		l.edit(t, awa.Create, "ann", `"name":"n1","silenced":[`+raid+`]`)
		log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
		recorder := events.NewRecorder(l, log)
		recorder.Begin("n1")
		recorder.LoadActive()
		for _, silences := range []string{raid + "," + disk, disk} {
			l.edit(t, awa.Update, "bob", `"id":1,"name":"n1","silenced":[`+silences+`]`)
			recorder.RecordEdits()
		}
		<-time.After(time.Hour)
		recorder.Swept(awa.ClusterStatus{}, nil, awa.DefaultWatch)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		testaid.NoError(t, log.Run(ctx))
		var got []string
		for _, e := range s.all[1:] {
			got = append(got, fmt.Sprint(e.Code, " ", e.Kind, " by ", e.By))
		}
		want := []string{"DISK_FULL silenced by bob", "CHECK:raid silence_ended by bob", "DISK_FULL silence_ended by "}
		if !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
	})
}

// A maintenance that is on the list at the start gets an event with the time of its edit, but only once.
func TestLoadActive_maintenanceWithoutEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &list{List: awa.NewList()}
		s := &fakeStore{}
		edited := time.Now()
		l.edit(t, awa.Create, "ann", fmt.Sprintf(`"name":"n1","reason":"disks","maintenance":%q,"at":%q`,
			edited.UTC().Add(3*time.Hour).Format(time.RFC3339), edited.UTC().Format(time.RFC3339)))
		for range 2 {
			<-time.After(time.Hour)
			log, stop := startLog(t, s, &testaid.Log{})
			recorder := events.NewRecorder(l, log)
			recorder.Begin("n1")
			recorder.LoadActive()
			stop()
		}
		if len(s.all) != 3 {
			t.Fatalf("the events are %+v", s.all)
		}
		if e := s.all[1]; e.Kind != awa.EventMaintenance || !e.At.Equal(edited) || e.By != "ann" || e.Reason != "disks" {
			t.Errorf("the event is %+v", e)
		}
	})
}

// Only an edit from before the agent's start gives a maintenance its time, which is rounded down to the second.
func TestRecordEdits_startOfMaintenance(t *testing.T) {
	for name, c := range map[string]struct {
		edited, want time.Duration // since the full second in which the agent starts
	}{
		"missed before the start":    {-time.Second, -time.Second},
		"in the second of the start": {700 * time.Millisecond, 800 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				second := time.Now()
				l, s := &list{List: awa.NewList()}, &fakeStore{}
				l.edit(t, awa.Create, "ann", `"name":"n1"`)
				log := events.New(s, time.Now, slog.New(slog.DiscardHandler))
				recorder := events.NewRecorder(l, log)
				<-time.After(500 * time.Millisecond)
				recorder.Begin("n1")
				<-time.After(300 * time.Millisecond)
				l.edit(t, awa.Update, "ann", fmt.Sprintf(`"id":1,"name":"n1","maintenance":%q,"at":%q`,
					second.Add(time.Hour).Format(time.RFC3339), second.Add(c.edited).Format(time.RFC3339)))
				recorder.RecordEdits()

				ctx, cancel := context.WithCancel(t.Context())
				cancel()
				testaid.NoError(t, log.Run(ctx))
				last := s.all[len(s.all)-1]
				if got := last.At.Sub(second); last.Kind != awa.EventMaintenance || got != c.want {
					t.Errorf("the last event is %s at %v, want a maintenance at %v", last.Kind, got, c.want)
				}
			})
		})
	}
}
