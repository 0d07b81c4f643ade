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
}

func (l *list) Meta() awa.Meta { return awa.Meta{} }

func (l *list) Page(since uint64, _ int) ([]awa.Change, error) {
	return l.changes[since:min(int(since)+2, len(l.changes))], nil
}

// An event about the list names the author of its edit. A maintenance that expires has none.
func TestHistory_authors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s := &list{List: awa.NewList()}, &fakeStore{}
		edit := func(action awa.Action, by, data string) {
			d := l.Draft()
			e := awa.Edit{Action: action, Data: fmt.Appendf(nil, `{"by":%q,"host":"h","port":1,%s}`, by, data)}
			c, _, err := d.Decide(e, 0, 0)
			testaid.NoError(t, err)
			d.Commit()
			l.changes = append(l.changes, c)
		}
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
	})
}
